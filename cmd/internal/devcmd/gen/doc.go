// Package gen writes typed stubs. The stub of a class is the Go source of a reference with one
// method for each callable method of the class, and of similar types for messages, schedules and
// steps of flows. The command `ringfence gen` uses this package.
//
// The package parses and type-checks the source of a class but does not run it, so it need not
// compile yet. Errors only matter if they hide the type of a class, an argument or a result.
// Existing stubs are ignored. The imported packages must compile: their types come from the
// compiler's export data, which `go list -export` finds or makes.
//
// Not for applications.
package gen
