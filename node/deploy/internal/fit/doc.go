// Package fit decides what a cluster gets of an upload: the upload as it is, a reduced one with
// warnings, or a refusal.
//
// A process drops the fields that it does not know. One of 0.2.0 would run a version without its
// external bindings, and serve a private Worker to all hosts. One of 0.3.0 would take a pattern for
// the name of a host. So each feature has a first release and a fallback: see features.go.
//
// The package is pure. Package plan then applies the result to the table, at the table's owner.
package fit
