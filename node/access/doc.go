// Package access defines the right that each entry point of a cluster requires.
//
// An entry point, or door, is a kind of frame, a named request, an HTTP route or a command. Each is
// listed in a table here. One that is not listed is open only to nodes, and makes a test fail.
//
// Not for applications.
package access
