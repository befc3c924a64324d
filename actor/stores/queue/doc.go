// Package queue has the class RingfenceQueue. Each object stores the messages of one queue
// (records.go), and delivers them in batches to the Worker that consumes it (deliver.go).
//
// Not for applications.
package queue
