package host

import (
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

// A nested activation is an ordinary one whose key is a shard.NestedKey. This file decides how long
// it lives.
//
// The rule: descendants end under the same hold of the shard's lock as their parent. Otherwise one
// of them could submit a batch after an operator had deleted or rewound the root, which needs only
// the root out of memory.

// maxNested is how many nested activations a root may have at once. They leave memory only with
// their root, which may never be idle.
const maxNested = 4096

// nesting is what a shard knows of nested activations. The shard's lock guards it.
type nesting struct {
	used    atomic.Bool         // Nest or DeleteNested was called under this token
	live    map[actor.ID]*nest  // including the roots
	written map[actor.ID]uint64 // by root, the newest batch for nested data, until it is applied
	actions []tenure.Action     // that ending a nest has left to ownedShard.perform
}

// nest is a node in the tree of one root. It implements seam.Nested.
type nest struct {
	id    actor.ID
	owner *instance // the parent; for a root, the root itself
	start any
	done  chan struct{}
	err   atomic.Pointer[fatal]

	// The shard's lock guards these.
	parent, root *nest
	children     map[*nest]bool
	descendants  int // counted only in the root
}

// rootOf returns the object to which an activation belongs. All that leaves the host or names an
// object in a shard-wide key must use it, because a nested ID is not valid.
func rootOf(id actor.ID) actor.ID {
	return actor.ID{Class: id.Class, Key: shard.RootKey(id.Key)}
}

func (r *run) root() actor.ID      { return rootOf(r.Object) }
func (r *run) isNested() bool      { return shard.IsNested(r.Object.Key) }
func (b *instance) root() actor.ID { return rootOf(b.id()) }
func (b *instance) isNested() bool { return shard.IsNested(b.id().Key) }

// refuseNested returns an error in a nested activation. It is for features that list their object
// in a shard-wide key.
func (b *instance) refuseNested(action string) error {
	if !b.isNested() {
		return nil
	}
	return b.badWork("cannot %s: a facet does not support that; let its root object do it", action)
}

// nestedID returns the ID of the activation that is nested in b under a name.
func (b *instance) nestedID(name string) (actor.ID, *actor.Error) {
	id := actor.ID{Class: b.id().Class, Key: shard.NestedKey(b.id().Key, name)}
	switch {
	case b.s.h.classOf(b) != b.s.h.family: // whose keys could collide with the nested ones
		return id, refused(actor.CodeBadArgument, b.root(),
			"cannot use facet %.60q: only the objects of Workers have facets", name)
	case strings.IndexByte(name, 0xff) >= 0:
		return id, refused(actor.CodeBadArgument, b.root(),
			"cannot use facet %.60q: its name is not UTF-8", name)
	}
	return id, nil
}

// Nest implements seam.Nester.
func (b *instance) Nest(name string, start any) seam.Nested {
	id, err := b.nestedID(name)
	n := &nest{id: id, owner: b, start: start, done: make(chan struct{})}

	s := b.s
	s.mu.Lock()
	defer s.do(nil)
	if err == nil {
		err = s.addNest(n)
	}
	if err != nil {
		n.err.Store(&fatal{err: err})
		close(n.done)
	}
	return n
}

// addNest makes n the current activation of its name. Call it with the lock held.
func (s *ownedShard) addNest(n *nest) *actor.Error {
	b := n.owner
	if s.t.IsLost() || b.act.IsGone() {
		return b.endError()
	}
	s.endNested(n.id, abortError(b.root(), "another facet has taken the name"))

	n.parent = s.needNest(b)
	n.root = n.parent.root
	if n.root.descendants >= maxNested {
		return refused(actor.CodeBadArgument, b.root(), "cannot start another facet: the object "+
			"already runs %d; abort those that it no longer needs", maxNested)
	}

	if n.parent.children == nil {
		n.parent.children = map[*nest]bool{}
	}
	n.parent.children[n] = true
	n.root.descendants++
	s.nests.live[n.id] = n
	return nil
}

// needNest returns the node of an activation that is not dropped. Only a root can lack one. Call it
// with the lock held.
func (s *ownedShard) needNest(b *instance) *nest {
	if !s.nests.used.Swap(true) {
		s.nests.live, s.nests.written = map[actor.ID]*nest{}, map[actor.ID]uint64{}
		s.t.KeepIf(s.hasBusyNested)
	}

	n := s.nests.live[b.id()]
	if n == nil {
		n = &nest{id: b.id(), owner: b}
		n.root = n
		s.nests.live[n.id] = n
	}
	return n
}

// hasBusyNested reports whether a descendant of a has worked within so many ticks.
func (s *ownedShard) hasBusyNested(a *tenure.Activation, ticks uint64) bool {
	n := s.nests.live[a.Object()]
	return n != nil && !n.hasRested(ticks)
}

func (n *nest) hasRested(ticks uint64) bool {
	for child := range n.children {
		if !n.owner.s.t.HasRested(child.id, ticks) || !child.hasRested(ticks) {
			return false
		}
	}
	return true
}

// Start implements seam.Nester. It asks the constructor's call, which has the answer even if the
// activation has been aborted meanwhile.
func (b *instance) Start() (start any) {
	if !b.isNested() {
		return nil
	}

	b.s.mu.Lock()
	defer b.s.mu.Unlock()
	b.act.EachInProgress(func(ev *tenure.Event) {
		if c, ok := ev.Data.(*run).call.Order.(*nestedCall); ok {
			start = c.to.start
		}
	})
	return start
}

// Abort implements seam.Nested.
func (n *nest) Abort(why error) {
	text := textAbort
	if why != nil {
		text = why.Error()
	}
	err := abortError(rootOf(n.id), text).WithCause(why)

	s := n.owner.s
	s.mu.Lock()
	defer s.do(nil)
	if n.err.Load() == nil {
		s.endNested(n.id, err)
	}
}

// Err implements seam.Nested.
func (n *nest) Err() error {
	if f := n.err.Load(); f != nil {
		return n.refusal(f)
	}
	return nil
}

func (n *nest) refusal(f *fatal) *actor.Error {
	e := f.of(actor.DidNotRun)
	e.Object = rootOf(n.id)
	return e
}

// Done implements seam.Nested.
func (n *nest) Done() <-chan struct{} { return n.done }

func abortError(id actor.ID, text string) *actor.Error {
	return &actor.Error{Code: actor.CodeAborted, Remote: true, Reset: true, Object: id,
		Message: text}
}

// endError returns why b has been dropped. Call it with the shard's lock held.
func (b *instance) endError() *actor.Error {
	if f := b.broken.Load(); f != nil {
		return f.err
	}
	if b.s.t.IsLost() {
		return moved(b.root(), b.s.lease, b.s.why)
	}
	return abortError(b.root(), "the facet or its parent has left memory")
}

// dropNest ends the node of a dropped activation, if it has one. Call it with the lock held.
func (s *ownedShard) dropNest(b *instance) {
	if s.nests.live[b.id()] != nil {
		s.t.ForgetCache(&b.act)
		s.endNested(b.id(), b.endError())
	}
}

// endDescendants ends all that is nested in b. Call it with the lock held, and then do.
func (s *ownedShard) endDescendants(b *instance, why string) {
	if n := s.nests.live[b.id()]; n != nil && !b.act.IsGone() {
		s.endChildren(n, abortError(b.root(), why))
	}
}

func (s *ownedShard) endChildren(n *nest, err *actor.Error) {
	for child := range n.children {
		s.endNested(child.id, err)
	}
}

// endNested ends the node of id, if there is one, and its descendants. Their events can then
// neither write nor reply. Call it with the lock held, and then do.
func (s *ownedShard) endNested(id actor.ID, err *actor.Error) {
	n := s.nests.live[id]
	if n == nil {
		return
	}
	delete(s.nests.live, id)
	s.endChildren(n, err)
	if n == n.root {
		return
	}

	f := &fatal{err: err, unsure: true}
	delete(n.parent.children, n)
	n.root.descendants--
	n.err.Store(f)
	close(n.done)

	if a := s.t.Find(id); a != nil {
		instanceOf(a).broken.CompareAndSwap(nil, f)
		s.cancelEvents(a, nil)
	}
	out := s.t.EndNested(nil, id, &Result{Err: f.of(actor.MayHaveRun)},
		&Result{Err: f.of(actor.DidNotRun)})
	s.applyLocked(out)
	s.nests.actions = append(s.nests.actions, out...)
}

// facetPath returns the names that lead from the root to b, for logs.
func (b *instance) facetPath() string {
	_, path := shard.SplitNested(b.id().Key)
	return strings.Join(path, "/")
}

// nameFacetIn returns the error of an event as its record shows it, under the root's ID.
func (r *run) nameFacetIn(err *actor.Error) *actor.Error {
	if err == nil || !r.isNested() {
		return err
	}
	_, path := shard.SplitNested(r.Object.Key)
	e := *err
	e.Object = rootOf(e.Object)
	e.Message += fmt.Sprintf(" (in the facet %q)", strings.Join(path, "/"))
	return &e
}
