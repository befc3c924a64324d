// Package process runs the child processes that hold one isolate each, on V8 or in the sandbox. It
// starts, measures and ends them, and moves bytes between them and the node.
//
// Package engine gives the bytes their meaning.
package process
