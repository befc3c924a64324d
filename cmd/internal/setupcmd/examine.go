package setupcmd

import (
	"context"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const causeNodeJS = "workers-nodejs"

// settleTime is how long a node that has just started may have the passing findings.
const settleTime = 20 * time.Second

var passing = []string{"unchecked", "lagging", "web-port", "web-certificate", "workers-behind",
	"silent", "one-way", "no-commit", "low-tolerance", "not-ready"}

// examine adds what doctor finds on this server to the problems. /readyz only says that the node
// has its shards, and not that it can serve a visitor.
func (s *setup) examine(ctx context.Context, status ops.Status) error {
	cl, err := s.dialNode(ctx)
	if err != nil {
		return err
	}
	defer cl.Close()

	var self string
	_, port := splitAddr(s.Listen)
	for _, n := range status.Nodes {
		if n.Addr == joinAddr(s.Advertise, port) && n.State != "dead" {
			self = n.ID
		}
	}

	asker := ops.New(cl, []string{s.formatServer()}, networkTime)
	isOther := func(f ops.Finding) bool {
		return f.Note || f.Cause == "mixed-builds" || // each step of an upgrade has that
			(f.Cause != "unchecked" || len(f.Nodes) > 0) && !slices.Contains(f.Nodes, self)
	}
	isPassing := func(f ops.Finding) bool { return slices.Contains(passing, f.Cause) }
	var found []ops.Finding
	for began := time.Now(); ; {
		found = []ops.Finding{{Cause: "unchecked", Advice: "run doctor"}}
		if h, err := asker.Health(ctx); err != nil {
			found[0].Problem = "cannot check this server: " + err.Error()
		} else {
			found = slices.DeleteFunc(h.Findings, isOther)
		}

		if !slices.ContainsFunc(found, isPassing) || time.Since(began) > settleTime ||
			sleep.For(ctx, time.Second) != nil {
			break
		}
	}

	if slices.ContainsFunc(found, func(f ops.Finding) bool { return f.Cause == causeNodeJS }) {
		s.problems = nil // the join has said the same
	}
	s.problems = append(s.problems, found...)
	return nil
}
