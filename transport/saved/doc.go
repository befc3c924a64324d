// Package saved reads text and JSON as editors save them: in UTF-8, or in UTF-16 with a byte-order
// mark. Its errors are predicates, such as "is not JSON: …". The caller puts the subject first.
//
// Not for applications.
package saved
