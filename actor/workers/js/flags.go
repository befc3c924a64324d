package js

import (
	"context"
	"strings"

	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/assets"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// This file has Go's side of the compatibility flags. runtime/flags.js has JavaScript's.

func (v *version) listFlags(engine.Args) (any, error) {
	return strings.Join(v.Compat.Enabled(), " "), nil
}

// needsLastMatch scans the whole bundle, so version.keepsLastMatch remembers its result.
func (v *version) needsLastMatch() bool {
	return !v.isOnV8() && program.MayReadLastMatch(v.Code)
}

// routedRequest returns a request as the choice between the Worker and its assets sees it.
func routedRequest(p *program.Program, req *Request) assets.Request {
	r := assetRequest(req)
	r.Navigates = r.Navigates && p.Compat.Has("assets_navigation_prefers_asset_serving")
	return r
}

// abortSignal aborts request.signal if the client has left before the response. Afterwards,
// cancelling the response's stream does that.
func (r *request) abortSignal(client context.Context) {
	if client.Err() != nil && r.in.iso.version.Compat.Has("enable_request_signal") {
		_, _ = r.call(r.ctx, "disconnect") // it fails only if the request has ended
	}
}

// deleteAllContext returns the context for DeleteAll. Setting the alarm again afterwards would not
// preserve it: a running alarm cannot be read, and would lose its retries.
func (s *step) deleteAllContext() context.Context {
	if s.in.iso.version.Compat.Has("delete_all_deletes_alarm") {
		return s.ctx
	}
	return context.WithValue(s.ctx, seam.KeepAlarmKey{}, true)
}
