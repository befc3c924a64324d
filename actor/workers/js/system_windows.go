package js

// readFileLimit returns how many files and sockets the process may have open. Windows has one limit
// of handles for all processes.
func readFileLimit() int64 { return 1 << 24 }
