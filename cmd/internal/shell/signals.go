package shell

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// UntilStopped returns a context that ends with the first signal to stop. A terminal that closes
// sends SIGHUP, which `nohup` makes the process ignore.
func UntilStopped() (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signal.NotifyContext(context.Background(), signals...)
}

// OutliveReaders keeps a long-running command alive when the reader of its output is gone. Go ends
// a process that writes to a closed pipe on stdout or stderr.
func OutliveReaders() { signal.Ignore(syscall.SIGPIPE) }
