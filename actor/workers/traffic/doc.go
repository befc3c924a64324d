// Package traffic counts the events, errors and latency of each version of a Worker, so that an
// operator can judge a gradual rollout. The runtime writes the counts, and the metrics and the
// console read them. The package also makes the spans of Workers.
//
// Not for applications.
package traffic
