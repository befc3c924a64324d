// Package overdue counts the work that is due at once when old data comes back, by class. Restores
// and imports report it, because that work may have run since the data was saved.
//
// Not for applications.
package overdue
