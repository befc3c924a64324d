package client

import (
	"slices"

	"github.com/ringfence/ringfence/ring"
)

// routed is the part of a call that belongs to its stream.
type routed struct {
	seq   uint64 // order of entry, from 1
	gen   uint64 // generation of the last try
	state callState
	// The caller has its result. If the call is still in flight, the stream still waits for its
	// answer.
	done       bool
	tries      int
	asked      ring.NodeID // node of the last try
	lastReason string      // why the last try failed; empty before the first answer
	repeatable bool        // it has an idempotency key: send it again even if it may have run
	mayHaveRun bool        // an earlier try may have run
}

type callState uint8

const (
	callOut    callState = iota // not in the stream: before enter, or finished
	callQueued                  // waiting to be sent
	callFlying                  // sent and not answered
)

// stream keeps the calls of one Ref in order. It is a state machine without locks, clocks or
// goroutines; the caller serializes the events. There is one method for each event. It leaves its
// actions in s.actions, which are valid until the next event.
//
// Generations. When a call did not run, the generation ends: nothing is sent until every call in
// flight has been answered. Then the generation number rises, and the calls that did not run are
// sent again in order. The connection may change only then, or when nothing is in flight. Otherwise
// a later call could run before an earlier one.
//
// Repeatable calls. A call with an idempotency key is sent again even if it may have run. It takes
// effect where it ran first, or else in its place among the calls that are sent again, so the order
// holds. But if a later call has run, it is not sent again: the caller could not tell whether it
// took effect before or after that call.
//
// Overload. The refusal of a repeatable call ends the generation, so all later calls are sent
// again. If that happened for each refusal, the retries would multiply the load. So after a refusal
// for load, calls are sent as not repeatable, until the stream is empty or a call has gone all the
// way without another refusal.
type stream struct {
	gen          uint64
	limit        int // maximum number of incomplete calls
	lastSeq      uint64
	maxRan       uint64 // highest seq that ran or may have run, according to the server
	shedAt       uint64 // lastSeq at the last refusal for load; 0 once the overload is over
	queue        []*call
	inFlight     int
	ended        bool // the generation has ended
	backOff      bool // back off before the next generation
	retryPending bool // an actRetry has not fired yet

	node        ring.NodeID // the node of the calls in flight, or else of the last ones
	chosenToken uint64      // token of the owner hint when node was chosen
	redirect    ring.NodeID // the next node, whatever the table says
	turn        int
	hops        int
	failures    int
	unreached   int // tries in a row that reached no node
	random      uint64
	actions     []action
}

func newStream(limit int, seed uint64) stream {
	return stream{gen: 1, limit: limit, random: seed}
}

// enter adds a new call.
func (s *stream) enter(c *call, v *routeRow) {
	s.actions = s.actions[:0]
	s.lastSeq++
	c.seq = s.lastSeq
	if len(s.queue)+s.inFlight == 0 {
		s.shedAt = 0
	}
	if c.series.Err() != nil {
		s.complete(c, completionBehind, answer{})
		return
	}
	if len(s.queue)+s.inFlight >= s.limit {
		s.complete(c, completionQueueFull, answer{})
		return
	}
	c.state = callQueued
	s.queue = append(s.queue, c)
	s.sendQueued(v)
}

// retry is called after the delay of actRetry.
func (s *stream) retry(v *routeRow) {
	s.actions = s.actions[:0]
	s.retryPending = false
	s.sendQueued(v)
}

// giveUp completes a call whose deadline has passed or whose context has ended.
func (s *stream) giveUp(c *call) {
	s.actions = s.actions[:0]
	switch c.state {
	case callQueued:
		i, _ := s.find(c)
		s.queue = slices.Delete(s.queue, i, i+1)
		c.state = callOut
		s.complete(c, completionNotRun, answer{})
	case callFlying:
		if !c.done {
			s.complete(c, completionMayHaveRun, answer{})
		}
	}
}

// withdrawn completes a call that was given up before its sender had sent it. answered must follow.
func (s *stream) withdrawn(c *call, a answer) {
	s.actions = s.actions[:0]
	c.asked, c.lastReason = s.node, a.text
	s.complete(c, completionNotRun, answer{})
}

// answered handles the answer to a call in flight. Every call that was sent gets exactly one.
func (s *stream) answered(c *call, a answer, v *routeRow) {
	s.actions = s.actions[:0]
	s.inFlight--
	c.state = callOut
	if a.kind == answerOK && a.hint.node == 0 && a.hint.token != 0 {
		a.hint.node = s.node
	}
	news := a.hint.token > v.hint.token
	if a.hint.better(v.hint) {
		v.hint = a.hint
		s.actions = append(s.actions, action{kind: actLearn, hint: a.hint})
	}
	switch a.kind {
	case answerOK, answerRan:
		s.noteRan(c)
		if c.seq > s.shedAt {
			s.shedAt = 0
		}
		// The server may refuse the calls after this one, see transport.Call.
		if c.repeatable && a.kind == answerRan {
			s.endGeneration(a, news, v)
		}
		s.complete(c, completionReply, a)
	case answerFailed:
		s.endGeneration(a, news, v)
		s.complete(c, completionReply, a)
	case answerShed:
		// It is not sent again, so no call can overtake it. If the generation ended, later calls
		// would wait for all answers, and the object would run dry. A repeatable call would
		// have been sent again had this answer been lost, so the server has ended its generation.
		s.shedAt = s.lastSeq
		if c.repeatable {
			s.endGeneration(a, news, v)
		}
		s.complete(c, completionReply, a)
	case answerFull:
		s.complete(c, completionFull, a)
	case answerMaybe:
		if !c.repeatable {
			s.noteRan(c)
			s.complete(c, completionReply, a)
			break
		}
		s.endGeneration(a, news, v)
		s.requeueMayHaveRun(c, a)
	case answerLost:
		s.endGeneration(a, news, v)
		if !c.repeatable {
			s.complete(c, completionLost, a)
			break
		}
		s.requeueMayHaveRun(c, a)
	case answerRefused, answerUnsent:
		s.endGeneration(a, news, v)
		s.requeue(c, a)
	}
	if c.series.Err() != nil {
		s.dropBroken()
	}
	s.resume(v)
}

// noteRan records that a call ran or may have run, which ends the search for the owner.
func (s *stream) noteRan(c *call) {
	s.maxRan = max(s.maxRan, c.seq)

	s.turn = 0
	s.hops = 0
	s.failures = 0
	s.unreached = 0
	s.redirect = 0
}

// resume continues once the last answer of a generation is in.
func (s *stream) resume(v *routeRow) {
	if s.inFlight > 0 || s.retryPending || len(s.queue) == 0 {
		return
	}
	if s.ended && s.backOff {
		s.scheduleRetry()
		return
	}
	s.sendQueued(v)
}

// requeueMayHaveRun requeues a call that may have run.
func (s *stream) requeueMayHaveRun(c *call, a answer) {
	c.mayHaveRun = true
	s.requeue(c, a)
}

// requeue queues a call again, in its old place.
func (s *stream) requeue(c *call, a answer) {
	if c.done {
		return
	}
	c.asked, c.lastReason = s.node, a.text
	c.state = callQueued
	i, _ := s.find(c)
	s.queue = slices.Insert(s.queue, i, c)
}

func (s *stream) find(c *call) (int, bool) {
	return slices.BinarySearchFunc(s.queue, c.seq, func(q *call, seq uint64) int {
		if q.seq < seq {
			return -1
		} else if q.seq > seq {
			return 1
		}
		return 0
	})
}

// endGeneration ends the generation, because a call did not run or its result is unknown. The first
// such answer decides which node is next; later ones of the same generation only follow from it.
// news says that the answer's hint is better than the known one.
func (s *stream) endGeneration(a answer, news bool, v *routeRow) {
	if s.ended {
		return
	}
	s.ended, s.backOff = true, true
	switch a.kind {
	case answerFailed, answerRan, answerShed: // The node is the right one.
		s.backOff = a.overloaded
		return
	case answerRefused, answerMaybe:
		if target := s.followHint(a, news, v); target != 0 {
			s.redirect, s.turn = target, 0
			s.hops++
			s.backOff = s.hops > maxHops
			return
		}
		if a.hint.node == s.node { // The node is becoming the owner: ask it again.
			return
		}
	default:
		if a.hint.node != 0 { // another node has taken over from a silent one
			s.redirect, s.turn, s.backOff = v.hint.node, 0, false
			return
		}
		s.nodeUnreached(v)
		return
	}
	s.turn++
	if _, n := v.candidate(0); n == 0 || s.turn%n == 0 {
		// All nodes were asked: the ring may be old.
		s.actions = append(s.actions, action{kind: actFetch})
	}
}

// nodeUnreached makes the stream ask the next node at once, unless as many tries in a row have
// failed as there are nodes.
func (s *stream) nodeUnreached(v *routeRow) {
	s.unreached++
	// An avoided node is not a candidate, so this turn already selects the next node.
	if !v.avoided(s.node) {
		s.turn++
	}
	s.backOff = s.unreached >= v.nodeCount()
	if _, n := v.candidate(0); s.backOff || s.turn > 0 && s.turn%n == 0 {
		// All nodes were asked: the ring may be old.
		s.actions = append(s.actions, action{kind: actFetch})
	}
}

// followHint returns the node to ask at once after a refusal, or 0. It is the node of the answer's
// hint, unless a better hint is known, or else the owner that other streams have learned since the
// node was chosen. An old hint to an avoided node is ignored: other nodes may go on naming a dead
// owner until they notice.
func (s *stream) followHint(a answer, news bool, v *routeRow) ring.NodeID {
	h := a.hint
	if h.node != 0 && h.node != s.node && (h.token >= v.hint.token || v.hint.node == s.node) &&
		(news || !v.avoided(h.node)) {
		return h.node
	}
	if v.hint.token > s.chosenToken && v.hint.node != s.node && !v.avoided(v.hint.node) {
		return v.hint.node
	}
	return 0
}

// sendQueued sends the queued calls if the order allows it.
func (s *stream) sendQueued(v *routeRow) {
	if s.retryPending || len(s.queue) == 0 {
		return
	}
	if s.ended {
		if s.inFlight > 0 {
			return
		}
		s.gen++
		s.ended = false
		s.dropOvertaken()
	}
	s.dropBroken()
	if len(s.queue) == 0 {
		return
	}
	fresh := s.inFlight == 0
	if fresh && !s.choose(v) {
		s.scheduleRetry()
		return
	}
	for i, c := range s.queue {
		c.state = callFlying
		c.repeatable = c.repeatable && s.shedAt == 0
		c.tries++
		c.gen = s.gen
		s.actions = append(s.actions,
			action{kind: actSend, call: c, node: s.node, fresh: fresh && i == 0})
		s.queue[i] = nil
	}
	s.inFlight += len(s.queue)
	s.queue = s.queue[:0]
}

// dropOvertaken fails refused calls if a later call has run. A correct server never refuses like
// that (see transport.Call), but the order of a Ref must not depend on every server being correct.
func (s *stream) dropOvertaken() {
	n := 0
	for n < len(s.queue) && s.queue[n].seq < s.maxRan {
		s.queue[n].state = callOut
		s.complete(s.queue[n], completionOvertaken, answer{})
		n++
	}
	s.queue = slices.Delete(s.queue, 0, n)
}

// choose picks the node for the next calls. It returns false if no node has a known address.
func (s *stream) choose(v *routeRow) bool {
	target := s.redirect
	s.redirect = 0
	if target != 0 && !v.routes.has(target) {
		// The hint is newer than our ring, so its node has no address here yet. The hint is in the
		// table and comes first once the new ring is here.
		s.actions = append(s.actions, action{kind: actFetch})
		s.turn = 0
		return false
	}
	if target == 0 {
		target, _ = v.candidate(s.turn)
	}
	if target == 0 {
		s.actions = append(s.actions, action{kind: actFetch})
		return false
	}
	s.node, s.chosenToken = target, v.hint.token
	return true
}

func (s *stream) scheduleRetry() {
	s.retryPending = true
	s.backOff = false
	s.hops = 0
	s.unreached = 0
	d := backoff(s.failures, splitmix64(&s.random))
	s.failures++
	s.actions = append(s.actions, action{kind: actRetry, delay: d})
}

func (s *stream) complete(c *call, how completion, a answer) {
	if c.done {
		return
	}
	c.done = true
	if c.series != nil && c.breaksSeries(how, &a) {
		c.series.Break(c.lastError(how, &a))
	}
	s.actions = append(s.actions, action{kind: actComplete, call: c, completion: how, answer: a})
}
