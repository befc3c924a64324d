package js

import (
	"context"
	"strings"

	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/js/engine"
)

// This file has Go's side of the compatibility flags. runtime/flags.js has JavaScript's.

func (v *version) listFlags(engine.Args) (any, error) {
	return strings.Join(v.Compat.Enabled(), " "), nil
}

// deleteAllContext returns the context for DeleteAll. Setting the alarm again afterwards would not
// preserve it: a running alarm cannot be read, and would lose its retries.
func (s *step) deleteAllContext() context.Context {
	if s.in.iso.version.Compat.Has("delete_all_deletes_alarm") {
		return s.ctx
	}
	return context.WithValue(s.ctx, seam.KeepAlarmKey{}, true)
}
