// Package deferral lets the JavaScript runtime defer foreign keys across calls of package sqlite.
// It is internal because a caller that forgets to commit loses writes.
package deferral
