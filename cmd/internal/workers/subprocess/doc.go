// Package subprocess calls a function in a child process that runs the same executable.
//
// Go cannot recover from a stack overflow or a lack of memory, and cannot stop a goroutine. So a
// node must not give its users' input to a library that has no limits of its own. In a child, such
// a failure ends one call and not the node.
package subprocess
