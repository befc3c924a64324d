// Package drain lets a web port finish its requests while it still takes new ones, and ends the
// event streams, which would never finish.
//
// Not for applications.
package drain
