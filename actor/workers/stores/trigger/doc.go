// Package trigger lets the objects of cron triggers and queues run the handlers of Workers, and
// collects their status for doctor and the metrics.
//
// Not for applications.
package trigger
