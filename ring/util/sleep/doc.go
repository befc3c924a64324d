// Package sleep waits for a time, unless a context ends first. It is here because every layer uses
// it, and this is the lowest.
//
// Not for applications.
package sleep
