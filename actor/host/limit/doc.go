// Package limit decides what happens when an event's batch or its object's outbox is full, and what
// a method that fails leaves behind. It is pure. It is not internal, because the simulation drives
// it too.
//
// The writes before an error stay, and the host retries schedules, messages and alarms. Together
// these two rules would repeat the first half of a method each time that a limit refuses the
// second. So such a method gets room instead of an error where that is possible, and otherwise
// loses its unsubmitted writes.
//
// Not for applications.
package limit
