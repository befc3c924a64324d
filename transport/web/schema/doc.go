// Package schema describes the arguments and results of methods in JSON Schema.
//
// Not for applications.
package schema
