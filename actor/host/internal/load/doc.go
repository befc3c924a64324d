// Package load decides what an object does when its events have to wait: which calls cannot finish
// before their deadline, and whether a call or a message is next.
//
// A queue that starts each call with any time left ends up starting all of them too late. But a
// queue that trusts its estimates refuses a burst of quick calls because earlier ones were slow.
// So a [Meter] believes an estimate only as far as real waits confirm it:
//
//  1. A call that has hardly waited runs, whatever is known of its method.
//  2. Once some call has waited for half of a call's time, that call is refused if even a low
//     estimate makes it late.
//  3. Once calls have been refused or late, a call begins only with time for a slow run of its
//     method. While refusals go on, the queue slowly shrinks to half of the callers' time.
//  4. A call that still waits just before its deadline is refused, so that its caller hears that it
//     did not run.
//
// The package is pure. Times are durations on the driver's monotonic clock.
package load
