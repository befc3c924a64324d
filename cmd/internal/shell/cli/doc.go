// Package cli reads flags and arguments as people type them, and makes output safe for terminals.
package cli
