// Package system has what the commands do differently on Windows: which of them run, the shell, the
// terminal, and the kinds of files. It also talks to systemd.
package system
