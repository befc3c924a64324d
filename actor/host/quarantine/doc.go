// Package quarantine decides when an object may not run because its code crashes the process.
//
// When an owner dies, the next one runs its alarms, and clients send their idempotent calls again.
// If one of these events killed the first owner, it kills the next one too, and so on through the
// cluster. So an event that may have run on a dead owner is on probation. The shard's log records
// its start before it runs, and its end afterwards. A new owner that finds an event without an end
// suspects it. It quarantines the object: none of its events runs for a while, or until the old
// owner turns out to be alive. If the event ran among others, it is first tried alone.
// A death of all nodes at once proves too little, and is left to the inquiries of package blame.
//
// The package is pure: it has no clock, lock or I/O. Times are in milliseconds since the epoch.
//
// Not for applications.
package quarantine
