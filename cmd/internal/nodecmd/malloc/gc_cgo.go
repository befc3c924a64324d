//go:build cgo

package malloc

// GCPercent is a node's GOGC if the environment does not set it. A node keeps little in memory and
// allocates much for a short time. With the default of 100, the garbage collector took a tenth of
// the processor.
const GCPercent = 400
