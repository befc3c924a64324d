// Package storecmd has the commands d1, kv and r2. It is separate from package cmd, so that
// programs without Workers do not link the stores.
package storecmd
