// Package suite defines what `ringfence bench` measures: each [Workload] loads a cluster through
// package bench, may stop or add nodes meanwhile, and checks the stored data. Not for applications.
//
// [NewCounters], [NewHTTPCounters] and [NewRuns] return the targets with which bench/peers compares
// Ringfence to other systems.
package suite
