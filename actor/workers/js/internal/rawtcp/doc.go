// Package rawtcp is a TCP connection that a Worker reads and writes by itself, and may upgrade to
// TLS. It knows nothing of gates, budgets or allowed addresses.
package rawtcp
