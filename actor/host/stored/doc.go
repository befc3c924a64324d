// Package stored reads the stored data of a shard's objects, for inspection and backups. It wakes
// no object, takes no lock of the host, and works on any replica's state.
//
// Not for applications.
package stored
