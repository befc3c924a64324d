// Package slowtest is the one switch between the quick tests of this module and all of them:
//
//	go test ./...               quick
//	go test -tags slow ./...    also the slow tests, and more repetitions of the random ones
//
// A test file that would make its package link a whole node has the build tag itself. The package
// is not for applications.
//
// Not for applications.
package slowtest
