// Package saved reads JSON as people save it: in the encodings of their editors, and with their
// mistakes. Its errors are predicates, such as "is not JSON: …". The caller puts the subject first.
//
// Not for applications.
package saved
