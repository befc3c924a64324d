package bootstrap

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/internal/bootstrap/founding"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/transport"
)

// Names of records in the data directory.
const (
	recordPromise  = "promise"  // the proposal that this node has promised itself to; empty: none
	recordFounding = "founding" // the proposal that became its cluster
)

// foundersMax bounds the members of a proposal.
const foundersMax = 64

// Records is the data directory.
type Records interface {
	Record(name string) (value []byte, ok bool, err error)
	PutRecord(name string, value []byte) error
	Damaged(cause error) error
	Identity() store.Identity
	SetCluster(id ring.ClusterID, shards, replicas int, timing string) error
}

// Bootstrap makes a node part of a cluster. Its methods are safe for concurrent use.
type Bootstrap struct {
	records Records
	log     *slog.Logger

	// mu is held from a decision until it is on disk: no message may announce a promise before it
	// is durable.
	mu      sync.Mutex
	founder *founding.Founder  // nil before Run, and once this node has joined a cluster
	cluster *founding.Proposal // the founding proposal; nil if this node is not a founder
	joining bool               // this node asks to be admitted, or still looks for a cluster
	formed  chan struct{}      // closed once there is a cluster
}

// Open loads the founding proposal of the node's cluster, if the data directory has one.
func Open(records Records, log *slog.Logger) (*Bootstrap, error) {
	b := &Bootstrap{records: records, log: log, formed: make(chan struct{})}
	p, err := b.load(recordFounding)
	if err != nil || p == nil {
		return b, err
	}
	// A crash between the two writes of decide leaves the record without the identity. The record
	// is authoritative.
	if err := records.SetCluster(p.ID, p.Shards, p.Replicas, p.Timing); err != nil {
		return nil, err
	}
	b.cluster = p
	return b, nil
}

func (b *Bootstrap) load(name string) (*founding.Proposal, error) {
	body, ok, err := b.records.Record(name)
	if err != nil || !ok || len(body) == 0 {
		return nil, err
	}
	p, err := decodeProposal(body)
	if err != nil {
		return nil, b.records.Damaged(fmt.Errorf("record %s: %w", name, err))
	}
	return p, nil
}

func decodeProposal(b []byte) (*founding.Proposal, error) {
	p := new(founding.Proposal)
	if err := transport.DecodeBody(b, p); err != nil {
		return nil, err
	}
	if p.ID.IsZero() || p.Proposer == 0 || len(p.Members) == 0 || len(p.Members) > foundersMax {
		return nil, errors.New("the cluster proposal has no ID, no proposer or no members")
	}
	return p, nil
}

// Founders returns the cluster's initial members, or nil on a node that joined later.
func (b *Bootstrap) Founders() []ring.Member {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cluster == nil {
		return nil
	}
	return b.cluster.Members
}

// FirstRing returns the cluster's initial ring, or nil if this node is not a founder.
func (b *Bootstrap) FirstRing() (*ring.Ring, error) {
	b.mu.Lock()
	p := b.cluster
	b.mu.Unlock()
	if p == nil {
		return nil, nil
	}
	return ring.First(p.ID, p.Members, p.Shards, p.Replicas)
}

func newClusterID() ring.ClusterID {
	var c ring.ClusterID
	if _, err := rand.Read(c[:]); err != nil {
		panic(err) // crypto/rand never fails on the platforms that Go supports
	}
	return c
}

// store performs the Persist and Decide actions. The caller holds the lock.
func (b *Bootstrap) store(actions []founding.Action) error {
	for _, a := range actions {
		switch a.Kind {
		case founding.Persist:
			if err := b.put(recordPromise, a.Proposal); err != nil {
				return err
			}
		case founding.Decide:
			if err := b.decide(a.Proposal); err != nil {
				return err
			}
		}
	}
	return nil
}

func (b *Bootstrap) put(name string, p *founding.Proposal) error {
	var body []byte
	if p != nil {
		var err error
		if body, err = msgpack.Marshal(p); err != nil {
			return err
		}
	}
	return b.records.PutRecord(name, body)
}

func (b *Bootstrap) decide(p *founding.Proposal) error {
	if err := b.put(recordFounding, p); err != nil {
		return err
	}
	if err := b.records.SetCluster(p.ID, p.Shards, p.Replicas, p.Timing); err != nil {
		return err
	}
	if b.cluster == nil {
		b.cluster = p
		close(b.formed)
	}
	return nil
}

// Names of the requests between founders. The body is a proposal; the answer is one byte, an
// Outcome.
const (
	requestPromise = "form.promise" // OutcomeCommitted is a promise, OutcomeAborted a refusal
	requestAbort   = "form.abort"
	requestOutcome = "form.outcome"
)

// Requests returns the handlers for requests of other founders, by name.
func (b *Bootstrap) Requests() map[string]func(context.Context, []byte) ([]byte, error) {
	out := make(map[string]func(context.Context, []byte) ([]byte, error))
	for _, name := range []string{requestPromise, requestAbort, requestOutcome} {
		out[name] = func(_ context.Context, body []byte) ([]byte, error) {
			return b.reply(name, body)
		}
	}
	return out
}

func (b *Bootstrap) reply(name string, body []byte) ([]byte, error) {
	p, err := decodeProposal(body)
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cluster != nil || b.founder == nil {
		return b.answerFormed(name, p)
	}
	var out founding.Outcome
	var actions []founding.Action
	switch name {
	case requestPromise:
		// A joining node promises nothing. Otherwise it could be a founder of one cluster and a
		// member of another.
		if b.joining {
			return []byte{byte(founding.OutcomeAborted)}, nil
		}
		refusal := ""
		out = founding.OutcomeCommitted
		if refusal, actions = b.founder.Promise(p); refusal != "" {
			b.log.Warn("this node does not take part in a proposed cluster", "reason", refusal)
			out = founding.OutcomeAborted
		}
	case requestAbort:
		out, actions = founding.OutcomeAborted, b.founder.Ended(p.ID, founding.OutcomeAborted)
	case requestOutcome:
		out = b.founder.Outcome(p.ID)
	}
	if err := b.store(actions); err != nil {
		return nil, err
	}
	return []byte{byte(out)}, nil
}

// answerFormed answers for a node that has a cluster, or has not called Run yet.
func (b *Bootstrap) answerFormed(name string, p *founding.Proposal) ([]byte, error) {
	switch id := b.records.Identity().Cluster; {
	case id == p.ID:
		return []byte{byte(founding.OutcomeCommitted)}, nil
	case id.IsZero():
		return nil, errors.New("this node is starting; try again")
	case name == requestPromise:
		b.log.Warn("a node proposes a new cluster, but this node is already a member of one",
			"proposer", p.Proposer)
	}
	return []byte{byte(founding.OutcomeAborted)}, nil
}
