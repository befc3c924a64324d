// Package event has what package actor and the host share about an event's context.
package event

// DueKey is the context key for the time that a scheduled method runs for, a time.Time.
type DueKey struct{}
