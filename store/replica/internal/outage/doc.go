// Package outage measures how long something has been failing, also if it keeps beginning again.
// The package is pure.
package outage
