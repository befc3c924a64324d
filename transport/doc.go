// Package transport defines what travels between nodes and clients: frames, codes and bodies. It
// checks all limits before it decodes anything. [Retry] is the policy for requests that fail.
//
// It opens no connections; package transport/tcp does that. It knows nothing about Raft or objects,
// whose data are only bytes here.
//
// Not for applications.
package transport
