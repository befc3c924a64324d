// Package decode reads the binary forms of rings, logs and messages between nodes. They consist of
// integers and length-prefixed byte strings.
//
// Not for applications.
package decode
