// Package order decides which event of an object runs a callback, and in which order. It is pure.
//
// A scope is an event, or a critical section within one. A timer or a reply goes to the scope that
// began it. So during a critical section only its own callbacks run. If that scope has ended, the
// callback goes to the enclosing one, and at last to a task. An object has one task at a time,
// however many callbacks wait: the host bounds the number of tasks, and two could overtake each
// other.
package order
