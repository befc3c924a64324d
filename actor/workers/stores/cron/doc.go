// Package cron has the class RingfenceCron. Each object fires the cron triggers of the Worker that
// its key names.
//
// Not for applications.
package cron
