// Package binding describes what a Worker's env refers to outside the Worker. One list of such
// bindings goes from the Wrangler file to the runtime. The package is pure.
//
// Not for applications.
package binding
