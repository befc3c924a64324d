package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/internal/day"
	"github.com/ringfence/ringfence/node/internal/purge"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// Node is what a Service needs of its node.
type Node interface {
	ID() ring.NodeID
	Ring() *ring.Ring // nil before the first
	Alive() []ring.NodeID
	Ask(ctx context.Context, id ring.NodeID, name string, body []byte) ([]byte, error)
	// AtOwner has the owner of the object that Service.Target finds in body run Service.Here.
	AtOwner(ctx context.Context, body []byte) ([]byte, error)
	Stored(ring.ShardID) (r shard.Reader, t shard.Token, ok bool)
	Deliver(ring.ShardID, *host.Call)
}

// Service answers the requests about deployments on one node. A node without --workers has one too:
// it may own the table or a file, and others must be able to read them. It is safe for concurrent
// use.
type Service struct {
	node     Node
	follower *Follower // nil without --workers
	self     member
	local    *asker
	reports  reports
	needed   needed
	reading  chan struct{}            // holds a value while a goroutine replaces latest
	latest   atomic.Pointer[snapshot] // that this node has read as the table's owner
	day      *day.Keeper

	guard       Guard // nil: nobody is limited
	consoleHost string

	objects  Objects
	removing chan struct{} // holds a value during a requestRemove
	removals removalWatch

	email emailWatch
	runs  runChecks
}

// NewService returns the Service of a node. f is nil without --workers. classes are the names of
// those in Go, and reserved those that no binding may name.
func NewService(n Node, f *Follower, classes, reserved []string) *Service {
	s := &Service{node: n, follower: f, needed: needed{turn: make(chan struct{}, 1)}}
	s.reading = make(chan struct{}, 1)
	s.removing = make(chan struct{}, 1)
	s.self = member{Workers: f != nil, Classes: classes, previousMember: memberForPrevious,
		Reserved: append([]string{access.ClassTable, access.ClassFile, access.ClassVault},
			reserved...)}
	if f != nil {
		s.self.ACME, s.self.Console = f.acme, f.console
		s.self.Dev = f.dev
		s.self.Web = f.web
	}
	if records, ok := n.(recordKeeper); ok && f != nil {
		f.trials = newTrials(records)
	}
	s.self.Loaders = true
	s.self.AI = f.hasAI()
	s.self.Relay = f.hasRelay()
	s.local, s.day = &asker{sender: s}, day.NewKeeper()
	return s
}

// Classes returns the classes that the node must host: none without --workers.
func (s *Service) Classes() []actor.Class {
	if s.follower == nil {
		return nil
	}
	newFile := func(_ context.Context, state *actor.State) (*fileObject, error) {
		return &fileObject{state.ID().Key, state.Storage(), s.isNeeded}, nil
	}
	// Thousands of files may be touched at once, and none keeps anything in memory.
	brief := actor.IdleTimeout(5 * time.Second)
	return []actor.Class{actor.Define(access.ClassTable, s.newTableObject, brief),
		actor.Define(access.ClassFile, newFile, brief)}
}

// Follow runs the node's Follower, if it has one, until ctx ends.
func (s *Service) Follow(ctx context.Context) {
	if s.follower == nil {
		return
	}

	var relaying sync.WaitGroup
	defer relaying.Wait()
	relaying.Go(func() { s.follower.deletions.RunNode(ctx, purgeNode{s}) })
	s.follower.run(ctx, s, s.node.ID().String())
}

// WebURL returns what Follower.AnnounceWeb was given, or "".
func (s *Service) WebURL() string {
	if s.follower == nil {
		return ""
	}
	return s.follower.web
}

// Requests returns the handlers of the requests, by name.
func (s *Service) Requests() map[string]func(context.Context, []byte) ([]byte, error) {
	all := map[string]func(context.Context, []byte) ([]byte, error){}
	for _, name := range []string{requestTable, requestFile, requestList, requestMembers,
		requestPut, requestCompat, day.RequestCount, day.RequestRead, day.RequestWeek,
		day.RequestLatest, requestAnnounce, requestProgress, requestSwitch, requestAbort, requestHere,
		requestReserve, requestRemove, requestPurge, requestRuns, purge.Request} {
		all[name] = func(ctx context.Context, body []byte) ([]byte, error) {
			return s.answer(ctx, name, body)
		}
	}
	return all
}

// Request implements Sender for this process.
func (s *Service) Request(ctx context.Context, _, name string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, transport.AttemptTimeout(ctx))
	defer cancel()
	return s.answer(ctx, name, body)
}

func (s *Service) answer(ctx context.Context, name string, body []byte) ([]byte, error) {
	switch name {
	case purge.Request:
		return s.answerDeletions(body)
	case day.RequestCount:
		return nil, s.day.Count(body)
	case day.RequestRead, day.RequestWeek, day.RequestLatest:
		return s.day.Read(ctx, s.node, name, body)
	}
	q, err := decode[request](body)
	if err != nil {
		return nil, transport.Refuse(transport.CodeOther, "cannot read the request %q", name)
	}
	r := response{Node: s.node.ID().String()}
	switch {
	case name == requestHere:
		if len(q.Doubted) > 0 && s.follower != nil && s.follower.trials != nil {
			s.follower.trials.doubt(q.Doubted)
		}
		s.follower.wake()
		r.Members = []member{s.describeSelf(q)}
		return actor.Marshal(&r)
	case s.node.Ring() == nil:
		return nil, transport.Refuse(transport.CodeBusy, "the cluster is forming")
	case name == requestMembers:
		r.Members = s.askMembers(ctx, &request{WithV8: q.WithV8, WithLoaders: q.WithLoaders})
		return actor.Marshal(&r)
	}
	// The sender's rights were checked for name. A Name in its body must not count.
	q.Name = name
	if err := s.applyScope(ctx, q); err != nil {
		return nil, err
	}
	if name == requestPurge {
		return s.answerPurge(ctx, q, &r)
	}
	if name == requestRuns {
		return s.answerRuns(ctx, q, &r)
	}
	if name == requestCompat {
		return s.answerCompat(ctx, q, &r)
	}
	if body, err = actor.Marshal(q); err != nil {
		return nil, err
	}
	b, err := s.node.AtOwner(ctx, body)
	if err == nil && (name == requestAnnounce || name == requestSwitch) {
		// The request wakes the members. One that misses it asks within a second.
		go s.askMembers(context.Background(), &request{})
	}
	if err == nil && name == requestSwitch {
		s.noteSwitch(ctx, b)
	}
	return b, err
}

// membersTime leaves time for the response within transport.MinAttemptTimeout.
const membersTime = 1500 * time.Millisecond

// askMembers asks all members that may be alive what they can do.
func (s *Service) askMembers(ctx context.Context, q *request) []member {
	ctx, cancel := context.WithTimeout(ctx, membersTime)
	defer cancel()
	body, _ := actor.Marshal(q) // it has no value that could fail
	members, alive := s.node.Ring().Members(), s.node.Alive()
	all := make([]member, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Go(func() {
			is := member{Silent: true}
			if m.ID == s.node.ID() {
				s.follower.wake()
				is = s.describeSelf(q)
			} else if slices.Contains(alive, m.ID) {
				is = memberOf(s.node.Ask(ctx, m.ID, requestHere, body))
			}
			is.Node, is.Addr = m.ID.String(), m.Addr
			is.previousMember = memberForPrevious
			all[i] = is
		})
	}
	wg.Wait()
	return all
}

func memberOf(b []byte, err error) member {
	if err == nil {
		if r, err := decode[response](b); err == nil && len(r.Members) == 1 {
			return r.Members[0]
		}
	}
	return member{Silent: true}
}

// needed remembers the files that the versions of a table need.
type needed struct {
	turn      chan struct{} // holds a value while a goroutine uses the fields below
	revision  uint64
	manifests map[string][]unique.Handle[string] // the files of each, which versions share
	files     map[unique.Handle[string]]bool
}

// isNeeded reports whether a version in the newest table has a file.
func (s *Service) isNeeded(ctx context.Context, hash string) (bool, error) {
	// The requests are the node's own, not those of the event that waits for them.
	own, cancel := context.WithTimeout(context.Background(), askTime)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	n := &s.needed
	select {
	case n.turn <- struct{}{}:
		defer func() { <-n.turn }()
	case <-own.Done():
		return false, own.Err()
	}
	r, err := s.local.ask(own, requestTable, &request{Revision: n.revision, Fresh: true})
	if err != nil || r.Table == nil {
		return n.files[unique.Make(hash)], err
	}
	if err := n.collect(own, s.local, r.Table.Manifests()); err != nil {
		return false, err
	}
	n.revision = r.Table.Head.Revision
	return n.files[unique.Make(hash)], nil
}

// collect sets the files to those of some manifests, which are sorted. It reads each manifest once,
// also across errors: one attempt may be too short for thousands.
func (n *needed) collect(ctx context.Context, from *asker, manifests []string) error {
	if n.manifests == nil {
		n.manifests = map[string][]unique.Handle[string]{}
	}
	maps.DeleteFunc(n.manifests, func(hash string, _ []unique.Handle[string]) bool {
		_, isKept := slices.BinarySearch(manifests, hash)
		return !isKept
	})

	files := map[unique.Handle[string]]bool{}
	for _, hash := range manifests {
		if n.manifests[hash] == nil {
			m, err := from.manifest(ctx, hash)
			if err != nil {
				return err
			}
			for _, file := range append(m.files(), hash) {
				n.manifests[hash] = append(n.manifests[hash], unique.Make(file))
			}
		}
		for _, file := range n.manifests[hash] {
			files[file] = true
		}
	}
	n.files = files
	return nil
}

// Adopt stores the value of KeyNames from an export, in the table's shard, which this node owns.
func (s *Service) Adopt(ctx context.Context, at ring.ShardID, value []byte) error {
	names, err := decode[plan.Names](value)
	if err != nil {
		return fmt.Errorf("cannot read the names of the classes: %w", err)
	}
	return s.update(ctx, at, func(t *plan.Table) error { return t.Adopt(*names) })
}

// Served returns the classes of Workers that the node serves, sorted. ok is false without
// --workers.
func (s *Service) Served() (classes []string, ok bool) {
	if s.follower == nil {
		return nil, false
	}
	return s.follower.Classes(), true
}
