// Package alarm decides which alarm of a node's shards fires next, and whether a failed alarm is
// retried. It also defines the stored form of an alarm. Schedules, expiries and retries of messages
// have entries in the same index, and the [Schedule] treats them as alarms: see work.Slot.
//
// The package is pure: it has no clock, lock or I/O. All times are in milliseconds since the epoch.
//
// Not for applications.
package alarm
