// Package authors is the code that sqlc generates for the test of package libraries.
//
// Not for applications.
package authors
