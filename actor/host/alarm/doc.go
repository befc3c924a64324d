// Package alarm decides which alarm of a node's shards fires next, and whether a failed alarm is
// retried. It also defines the stored form of an alarm.
//
// The package is pure: it has no clock, lock or I/O. All times are in milliseconds since the epoch.
//
// Not for applications.
package alarm
