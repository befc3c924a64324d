// Package slowtest chooses which tests of this module run, and at which size:
//
//	go test ./...                    the quick tests
//	go test -tags slow ./...         also the slow tests
//	go test -tags slow,long ./...    all of them, at their large sizes
//
// A test file that would make its package link a whole node has the build tag slow itself.
//
// Not for applications.
package slowtest
