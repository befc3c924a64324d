// Package blame finds the object whose code crashes one owner after another, if nothing marks its
// events as repeated: a caller sends a plain call again, or a browser a message.
//
// A shard that has lost two owners in a short time opens an [Inquiry]. While that is open, the log
// records each new [Call] before it runs, with a stake: the strikes that it gets if the process
// dies now. A call is cleared once the process has survived its end, and then costs nothing more.
// So a busy object pays for one commit, and not for one with each event.
//
// The third death gives strikes to all calls that ran, most of them innocent. When those come
// again they are on trial: they take turns, and [Weigh] gives the full stake only to one that
// stands out. The fourth death convicts that one. In doubt, it takes more deaths instead: a
// quarantine fails calls, and so it must not hit an object that merely ran at the same time.
//
// The package is pure: it has no clock, lock or I/O. Times are in milliseconds since the epoch.
package blame
