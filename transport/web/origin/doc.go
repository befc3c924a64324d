// Package origin decides which web pages may send requests to a port, and which requests can only
// come from this machine.
//
// Not for applications.
package origin
