// Package cpu makes events wait for their turn while the process is short of CPU.
//
// Go's scheduler has no priorities and no bound. With a thousand runnable events, a heartbeat waits
// for seconds, and each event ends just after its deadline. So events wait at a [Gate] instead,
// where classes take turns and calls can be refused. Package queue makes the decisions.
//
// A semaphore would not do, because nobody is told when code sleeps or waits for a lock. The Gate
// has one usher for each CPU instead: a goroutine that wakes an event, and is runnable right behind
// it. So the usher goes on as soon as that event ends, blocks or is preempted. An event holds
// nothing that it must give back before another can begin, so none can cause a deadlock.
//
// In virtual time, computing takes no time, and no event waits.
package cpu
