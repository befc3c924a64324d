// Package memory reads how much memory the process may use. The budgets of SQL and of Workers take
// their defaults from that.
package memory
