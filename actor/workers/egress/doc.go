// Package egress decides which addresses a Worker may connect to. It is pure, and links no engine,
// so every program can check --fetch-allow with it.
//
// Not for applications.
package egress
