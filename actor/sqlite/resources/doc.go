// Package resources has what all SQL databases of a process share: a budget of memory, and a
// directory for temporary files. Package actor/sqlite uses them. A node sets and shows them without
// linking SQLite. Not for applications.
package resources
