// Package billing uses each kind of typed sender. The tests of package gen run it, and the manual
// quotes it.
package billing
