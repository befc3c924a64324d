// Package cause says why an event runs, in a way that is the same when a restore repeats it. A run
// of a flow derives its idempotency keys from the cause of its Start.
//
// A cause begins with a cron, an alarm, an idempotency key, or a random number that is stored. Two
// rules say how it travels:
//
//  1. Work that follows at once has the same cause: calls, messages, replies, and a schedule for
//     now. Their number, order and times do not count, because those differ after a restore. One
//     customer less would move others to another page of a fan-out, and charge them again.
//  2. Work that waits gets a new cause, derived from the old one: a schedule for another time, and
//     a flow's Call. Otherwise next month's run of the same name would have this month's keys, and
//     the other system would take its payment for a repetition.
//
// The package is pure. Its functions must never change their results: a restore may repeat, with
// a later version, what an earlier one has done.
package cause
