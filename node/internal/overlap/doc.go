// Package overlap notices that two clusters count on the same address. That happens when a server
// loses its disk and starts without --join, or when a restored cluster meets the old one. Nodes
// refuse each other then, and no data mixes. But callers that use the address reach a second copy
// of every object, and each cluster looks sound from within.
//
// The nodes of a cluster keep dialing the addresses of their ring and of --join. So a node only has
// to remember whom it has refused lately, and the other cluster may run any version.
//
// A node that has just founded its cluster stops for a [Claim]. All others only report the overlap.
package overlap
