// Package nodeapi has the Go side of node:buffer, net.isIP, TextEncoder, atob and btoa.
//
// Its functions work in the engine's memory and allocate none that grows with their input, so the
// isolate's limit covers them. Their callers in JavaScript check the arguments.
package nodeapi
