// Package bench puts load on a system of named objects and measures it.
//
// A [Target] is the system under load. [Drive] applies a [Load] in one of two ways:
//
//   - In a closed loop, each of a number of callers waits for its reply before it calls again.
//   - In an open loop, operations start at a fixed rate. A latency counts from the time when the
//     operation was due, so a system that stops pays for everything that it delayed.
//
// [Measure] does this several times, each time on a new target. [WriteTable] prints the results of
// any systems side by side.
//
// A [Result] has everything that is needed to repeat or to question it: the [Machine], the
// program's commit, every setting, errors by kind, the distribution of latencies, the time line,
// the processor time of all processes, and the [Check] that compares the stored data with the
// replies.
package bench
