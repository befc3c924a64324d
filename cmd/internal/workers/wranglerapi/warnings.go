package wranglerapi

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/workers/wrangler"
	"github.com/ringfence/ringfence/node/deploy"
)

// maxUses bounds the warnings about the code of an upload.
const maxUses = 50

// warnOfUnsupported names the places where the project's own code uses what Ringfence lacks.
func (s *Server) warnOfUnsupported(ctx context.Context, f *wrangler.Form,
	u *deploy.Upload) (all []string) {
	uses, err := f.FindUnsupported(ctx, u, func(probe *deploy.Upload) error {
		_, err := s.Load(ctx, probe)
		return err
	})
	for _, use := range uses[:min(len(uses), maxUses)] {
		text := use.Place + ": " + use.Name + " is not supported by Ringfence"
		if u.Engine != program.V8 &&
			(strings.HasPrefix(use.Name, "WebAssembly") || strings.HasPrefix(use.Name, "Intl.")) {
			text += " on QuickJS; run `ringfence deploy --engine v8` once"
		}
		all = append(all, text)
	}

	if len(uses) > maxUses {
		all = append(all, fmt.Sprintf("%d more places use unsupported APIs; `ringfence deploy "+
			"--dry-run` lists them", len(uses)-maxUses))
	}
	if err != nil {
		all = append(all, "cannot search the code for unsupported APIs: "+err.Error())
	}
	return all
}

// addWarnings adds the warnings of an upload, and more, to the result of its request.
//
// Wrangler has no field for warnings. After each upload, however, versions 3 and 4 print the value
// of startup_time_ms as it is, between "Worker Startup Time:" and "ms". Other clients expect a
// number there.
func (q *request) addWarnings(result map[string]any, up *upload, more []string) {
	all := slices.Concat(up.Warnings, more)
	if len(all) == 0 {
		return
	}
	result["warnings"] = all
	if !strings.HasPrefix(q.UserAgent(), "wrangler") {
		return
	}

	text := "see below\n\n"
	for _, warning := range all {
		text += "Warning: " + warning + "\n"
	}
	result["startup_time_ms"] = fmt.Sprintf("%s\nRingfence has checked the code in %d", text,
		up.LoadTime.Milliseconds())
}
