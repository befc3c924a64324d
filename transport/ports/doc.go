// Package ports knows at which addresses Ringfence listens, so that the TCP sockets of Workers can
// be kept away from them. It has three sources.
//
//   - Each process notes its own ports with Hold.
//   - On Linux, Hold also shows them to the machine's other processes, which need not be members.
//   - A Cluster reads the ring, and asks each member for its ports and its machine's addresses.
//
// None of them knows an address that only leads to a port, as that of a proxy or of NAT does.
//
// Not for applications.
package ports
