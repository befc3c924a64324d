// Package hedge sends the same request to several nodes in turn, without waiting for a silent one.
// A node that has lost its power refuses nothing, so only a timeout would reveal it.
//
// Not for applications.
package hedge
