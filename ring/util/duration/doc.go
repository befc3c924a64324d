// Package duration parses durations as people type them in flags, variables and requests.
//
// Not for applications.
package duration
