// Package retry has the one rule for work that fails: schedules, messages and the steps of flows.
// An error with a name is a result. Any other failure is retried without limit, later each time.
//
// The package is pure. All times are in milliseconds since the epoch.
//
// Not for applications.
package retry
