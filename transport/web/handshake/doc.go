// Package handshake is web.Connect in two steps, for Workers. First an object accepts a socket, or
// the Worker makes an end of its own. Then the Worker's response decides whether the port upgrades.
//
// It lets actor/workers/js use the web port without either linking the other.
//
// Not for applications.
package handshake
