//go:build unix

package nodecmd

import (
	"log/slog"
	"os"
	"syscall"
)

// restart replaces the process with a new run of its command, as a supervisor would. So a damaged
// node rebuilds itself without one too. It returns only if it has failed.
func restart(log *slog.Logger) {
	program, err := os.Executable()
	if err == nil {
		err = syscall.Exec(program, os.Args, os.Environ())
	}
	log.Error("cannot start the node again", "component", "node", "error", err)
}
