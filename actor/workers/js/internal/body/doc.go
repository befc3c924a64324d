// Package body holds the body of a request or a response while it flows through a process. It reads
// only as fast as its consumer, and charges its buffers to the memory budget.
package body
