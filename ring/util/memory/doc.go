// Package memory reads how much memory the process may use, and fits pools and Go's garbage into
// it. The budgets of SQL and of Workers take their defaults from the same limits.
//
// Not for applications.
package memory
