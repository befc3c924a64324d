package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/hedge"
	"github.com/ringfence/ringfence/transport"
)

// Names of the requests that the sequencer answers. Any member forwards them to it.
const (
	requestAdmit    = "admit"
	requestReport   = "report"
	requestStopping = "stopping" // the body is the ID of the sender, which has --leave-on-stop
	RequestLeave    = "leave"    // the body is the ID of the node that is to leave
	RequestRemove   = "remove"   // the body is the ID of the dead node to be given up

	// passed marks a request that was forwarded. The receiver answers or refuses it, and never
	// forwards it again.
	passed = "passed."
)

// leaderTime is the timeout of a request to the sequencer, wherever it runs.
const leaderTime = 1500 * time.Millisecond

// leader asks the node that leads the system shard, which runs the sequencer.
type leader struct {
	cfg       *Config
	sequencer *sequencer
	last      atomic.Uint64 // the node that answered last
}

// ask answers a request that only the sequencer can answer: locally, or by forwarding it once.
func (l *leader) ask(ctx context.Context, name string, body []byte) ([]byte, error) {
	b, err := l.here(ctx, name, body)
	if !errors.Is(err, errNotSequencer) {
		return b, err
	}
	ctx, cancel := context.WithTimeout(ctx, leaderTime)
	defer cancel()
	return l.passOn(ctx, name, body)
}

// passOn asks the nodes that may run the sequencer. Only one of them does; the others refuse.
func (l *leader) passOn(ctx context.Context, name string, body []byte) ([]byte, error) {
	type answer struct {
		from ring.NodeID
		body []byte
		err  error
	}
	err := errNotSequencer
	ask := func(ctx context.Context, id ring.NodeID) answer {
		b, err := l.cfg.Peers.Ask(ctx, id, passed+name, body)
		return answer{id, b, err}
	}
	for a := range hedge.Answers(ctx, l.candidates(), ask) {
		if a.err == nil {
			l.last.Store(uint64(a.from))
			return a.body, nil
		}
		if e, ok := transport.Answer(a.err); ok && e.Code != transport.CodeNotSequencer {
			return nil, e
		}
		err = a.err
	}
	// The code tells the sender to try again, whatever the last node's error was.
	none := transport.Refuse(transport.CodeNotSequencer,
		"cannot reach a leader of the system shard")
	return nil, fmt.Errorf("%w; try again: %w", none, errors.Join(err, context.Cause(ctx)))
}

// candidates returns the other nodes that may run the sequencer, the likeliest first.
func (l *leader) candidates() (out []ring.NodeID) {
	add := func(id ring.NodeID) {
		if id != 0 && id != l.cfg.Self.ID && !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	if h, ok := l.cfg.Groups.Hint(ring.SystemGroup); ok {
		add(h.Node)
	}
	add(ring.NodeID(l.last.Load()))
	if r := l.cfg.Newest.Load(); r != nil {
		a, _ := r.Group(ring.SystemGroup)
		for _, rep := range a.Replicas {
			add(rep.Node)
		}
	}
	return out
}

// here answers a request if this node runs the sequencer.
func (l *leader) here(ctx context.Context, name string, body []byte) ([]byte, error) {
	switch name {
	case requestReport:
		var r report
		if err := transport.DecodeBody(body, &r); err != nil {
			return nil, err
		}
		refused, err := l.sequencer.hear(&r)
		if len(refused) > 0 {
			l.cfg.Refuse(r.Node, fmt.Sprintf("a report on %s, which the sender cannot know about",
				refused[0]))
		}
		if err != nil {
			return nil, err
		}
		return l.sequencer.zonesFor(r.Zones), nil
	case requestAdmit:
		return l.admit(ctx, body)
	}
	var id uint64
	if err := transport.DecodeBody(body, &id); err != nil {
		return nil, err
	}
	_, err := l.sequencer.change(ctx, func(r *ring.Ring, f *ring.Facts) (*ring.Ring, error) {
		if name == requestStopping {
			return r.LeaveOnStop(ring.NodeID(id), f)
		}
		if next := l.sequencer.keepOut(r, ring.NodeID(id)); next != nil {
			return next, nil
		}
		if name == RequestLeave {
			return r.Leave(ring.NodeID(id))
		}
		return r.Lose(ring.NodeID(id), f)
	})
	return nil, err
}

func (l *leader) admit(ctx context.Context, body []byte) ([]byte, error) {
	var a Admission
	if err := transport.DecodeBody(body, &a); err != nil {
		return nil, err
	}
	if l.cfg.CheckAdmission != nil && l.sequencer.runs() {
		if err := l.cfg.CheckAdmission(&a); err != nil {
			return nil, err
		}
	}

	// The node has checked its name too, but cannot tell members from former ones. An old disk that
	// runs under another name would lend that name to this cluster. The node may ask again, because
	// gossip here may not show a renamed member yet.
	if l.cfg.CheckName != nil && l.sequencer.runs() {
		if err := l.cfg.CheckName(a.ClusterName); err != nil {
			return nil, transport.Refuse(transport.CodeBusy, "%v", err)
		}
	}

	r, err := l.sequencer.change(ctx, func(r *ring.Ring, _ *ring.Facts) (*ring.Ring, error) {
		switch {
		case a.Shards != 0 && a.Shards != r.Shards():
			return nil, transport.Refuse(transport.CodeMismatch,
				"--shards %d: cluster %s has %d shards; the number is fixed for a cluster's "+
					"life: leave the flag out", a.Shards, r.Cluster(), r.Shards())
		case a.Replicas != 0 && a.Replicas != r.Replicas():
			return nil, transport.Refuse(transport.CodeMismatch,
				"--replicas %d: cluster %s keeps %d replicas: leave the flag out", a.Replicas,
				r.Cluster(), r.Replicas())
		}
		next, err := l.sequencer.machine.Admit(a.Member, a.Zone) // changes run under its lock
		if err != nil {
			return nil, transport.Refuse(transport.CodeMismatch, "%v", err)
		}
		l.sequencer.machine.KeepOut(a.Former)
		return next, nil
	})
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(admitted{Ring: r.Encode(), Timing: l.cfg.Engine.Identity().Timing})
}
