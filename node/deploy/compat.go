package deploy

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/compat"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport"
)

func (m *manifest) settings() compat.Settings {
	return compat.Settings{Date: m.Date, Flags: m.Flags}
}

// warnOfCompat names what the date and the flags of u change, against the stable version.
func (d *deployment) warnOfCompat(ctx context.Context, t *plan.Table, u *Upload) {
	warn := func(format string, args ...any) {
		d.result.Warnings = append(d.result.Warnings, fmt.Sprintf(format, args...))
	}

	old, err := d.readStable(ctx, t.Workers[u.Worker])
	if err != nil {
		warn("cannot tell what compatibility_date changes: %v", err)
	} else if old != nil {
		var lines strings.Builder
		for _, c := range u.Compat.ListChanges(old.settings()) {
			fmt.Fprintf(&lines, "\n  %s (%s)", c.Effect, c.Undo)
		}
		if lines.Len() > 0 {
			warn("compatibility_date and compatibility_flags change the Worker's behaviour; to "+
				"undo a change, set the flag beside it:%s", &lines)
		}
	}
}

// readStable returns the manifest of a Worker's stable version, or nil if it has none. A deployer
// may read no files, and gets only the date and the flags.
func (d *deployment) readStable(ctx context.Context, w *plan.Worker) (*manifest, error) {
	if w == nil {
		return nil, nil
	}
	v := w.Version(w.Split.Stable)
	if v == nil {
		return nil, nil
	}
	m, err := d.manifest(ctx, v.Manifest)
	if transport.CodeOf(err) != transport.CodeForbidden {
		return m, err
	}
	r, err := d.ask(ctx, requestCompat, &request{Worker: w.Name})
	if err != nil {
		return nil, err
	}
	return &manifest{Date: r.Date, Flags: r.Flags}, nil
}

func (s *Service) answerCompat(ctx context.Context, q *request, r *response) ([]byte, error) {
	if err := q.Scope.CheckWorker(q.Worker); err != nil {
		return nil, convertScopeError(err)
	}
	own, cancel := detached(ctx)
	defer cancel()
	d := &deployment{asker: asker{sender: s}}
	list, err := d.ask(own, requestList, &request{Brief: true})
	if err != nil {
		return nil, err
	}

	m, err := d.readStable(own, cmp.Or(list.Table, new(plan.Table)).Workers[q.Worker])
	if err != nil {
		return nil, err
	} else if m != nil {
		r.Date, r.Flags = m.Date, m.Flags
	}
	return actor.Marshal(r)
}
