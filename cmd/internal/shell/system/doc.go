// Package system has what the commands do differently on Windows: which of them run, the shell, the
// terminal, and the kinds of files. It also replaces files atomically, and talks to systemd.
package system
