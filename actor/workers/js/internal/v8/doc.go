// Package v8 runs Node.js child processes, each of which holds one isolate. It finds and checks the
// program, and starts the children.
//
// The scripts of this directory are the child's end. Package engine gives the frames their meaning.
package v8
