// Package overdue counts the work that is due at once when old data comes back, by class. Restores
// and imports report it, because that work may have run since the data was saved.
//
// or from both. The first node that starts on it founds a new cluster. Not for applications.
package overdue
