//go:build !unix

package nodecmd

import "log/slog"

// restart leaves the next start to a supervisor.
func restart(*slog.Logger) {}
