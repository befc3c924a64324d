// Package session has the tables of RPC sessions: the order in which messages pass the output gate,
// the callbacks that wait for a caller's poll, and the uses of imported stubs. It is pure.
package session
