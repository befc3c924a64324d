// Package follow keeps a local state at the newest restore point of a backup. The mirror and the
// standby are its two sinks.
//
// A round leads from one restore point to a later one. It is downloaded whole into a file, the
// spool, before any of it is applied. Writes are blind, so after a crash the spool is applied again
// from its start. Thus an open [Follower] always has one restore point, and needs no bucket to get
// there. Only the first round goes straight to the sink, which has nothing to lose.
//
// A restore point may fall anywhere in a large event. Its parts are writes like any other, and
// reach the sink as they are stored.
//
// Not for applications.
package follow
