// Package stores has the code that the stores of Workers share: calls that are retried, and the
// ledger that applies each write once. The classes are in the packages below it.
//
// Not for applications.
package stores
