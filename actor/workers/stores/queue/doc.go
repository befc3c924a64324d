// Package queue has the class RingfenceQueue. Each object stores the messages of one queue
// (records.go), and delivers them to the Worker that consumes it.
//
// One schedule (deliver.go) runs a round of overlapping batches (round.go), and stores what has
// become of their messages (settle.go). consumer.go has the decisions, and aside.go keeps the
// messages that are given up. operate.go, aside_operate.go and dead.go serve operators, and
// backlog.go serves doctor.
//
// Not for applications.
package queue
