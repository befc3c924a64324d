// Package runs has what operators' tools know of the runs of flows: their entries in an index, and
// the requests that repair them. Tools use it without linking package flow.
//
// Not for applications.
package runs
