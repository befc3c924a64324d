// Package system has what the commands do differently on Windows: which of them run, the shell, and
// the terminal.
package system
