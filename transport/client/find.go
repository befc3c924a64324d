package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// Find returns the entries of an index that q selects: see actor.Storage.SetIndex. No object wakes.
// If there are fewer entries than the limit, there are no more.
//
// Find sees every write that was acknowledged before it began. Shards are read at different
// moments, so an entry that changes between two pages may be seen twice or not at all.
//
// Find asks every node, and waits through changes of owners until the deadline of ctx, or else for
// Options.Timeout. If a shard has not answered by then, Find fails: it never returns a part. The
// error is an *actor.Error.
func (c *Client) Find(ctx context.Context, q actor.Query) ([]actor.Found, error) {
	if ctx == nil {
		return nil, index.Refusal(actor.CodeBadArgument, "the context is nil")
	}
	r, err := index.NewRequest(q)
	if err != nil {
		return nil, err
	}
	if c.opts.inner().Chain != nil {
		if chain := c.opts.inner().Chain(ctx); len(chain) > 0 {
			r.Via = chain[len(chain)-1]
		}
	}
	r.Anonymous = hosting.CallerOf(ctx) != nil && actor.Caller(ctx) == actor.Principal{}
	timeout := c.opts.Timeout
	if d, ok := ctx.Deadline(); ok {
		timeout = time.Until(d)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	f := finder{c: c, r: r, page: index.NewPage(r), began: time.Now(),
		answers: make(chan findAnswer), asked: map[ring.NodeID]bool{}}
	if err := f.run(ctx); err != nil {
		return nil, err
	}
	return f.page.Found(), nil
}

// finder is the state of one Find.
type finder struct {
	c       *Client
	r       *index.Request
	page    *index.Page
	began   time.Time
	answers chan findAnswer
	asked   map[ring.NodeID]bool // nodes whose answer is on its way
	failure error                // of the last request that has failed
	lasting *actor.Error         // a node's refusal that will not pass
}

type findAnswer struct {
	index.Answer
	node ring.NodeID
	err  error
}

// findPause is the time between two rounds of a Find, while a shard has no owner.
const findPause = 50 * time.Millisecond

func (f *finder) run(ctx context.Context) *actor.Error {
	round := time.NewTimer(0)
	defer round.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			continue
		case <-f.c.ctx.Done():
			return index.Refusal(actor.CodeStopping, "the client is closed")
		case <-round.C:
			round.Reset(findPause)
			if f.lasting == nil && f.lacksShard() {
				f.askAll(ctx)
			}
		case a := <-f.answers:
			if err := f.hear(a); err != nil {
				return err
			}
		}
		// A node that owns no shard matters only if no other has the class. A dead one must not
		// hold up the error for long.
		heardAll := len(f.asked) == 0 || time.Since(f.began) > transport.MinAttemptTimeout
		switch complete := !f.lacksShard(); {
		case complete && f.page.Serves:
			return nil
		case complete && heardAll:
			return f.r.UnknownClass()
		case f.lasting != nil && heardAll:
			return f.lasting
		}
	}
	return f.late(ctx)
}

func (f *finder) lacksShard() bool {
	rt := f.c.table.Load().get()
	if rt == nil {
		return true
	}
	_, lacks := f.page.Missing(len(rt.replicas))
	return lacks
}

// askAll asks each node for the missing shards that it owns, unless its last answer is on its way.
func (f *finder) askAll(ctx context.Context) {
	rt := f.c.table.Load().get()
	if rt == nil {
		return
	}
	if time.Since(f.began) >= 4*findPause {
		f.c.fetchRing() // the owner may be a member that the client does not know
	}
	r := *f.r
	r.Skip = slices.Clone(f.page.Shards)
	body, _ := actor.Marshal(&r) // it has no value that could fail
	q := transport.Request{Name: index.RequestFind, Body: body,
		Caller: (*transport.Principal)(hosting.CallerOf(ctx))}
	attempt := transport.WithAttemptTimeout(ctx, time.Since(f.began))
	for node, addr := range rt.addrs {
		if f.asked[node] {
			continue
		}
		f.asked[node] = true
		go func() {
			a := findAnswer{node: node}
			a.err = f.c.askFind(attempt, node, addr, q, &a.Answer)
			select {
			case f.answers <- a:
			case <-ctx.Done():
			}
		}()
	}
}

func (c *Client) askFind(ctx context.Context, node ring.NodeID, addr string, q transport.Request,
	into *index.Answer) (err error) {
	ctx, cancel := context.WithTimeout(ctx, transport.AttemptTimeout(ctx)+time.Second)
	defer cancel()
	var resp transport.Response
	if local := c.opts.inner().Local; local != nil && local.Node() == node {
		resp, err = local.Request(ctx, q)
	} else {
		resp.Body, err = c.askOften(ctx, addr, node, q)
	}
	if err != nil {
		return err
	}
	return transport.DecodeBody(resp.Body, into)
}

// hear takes an answer. It returns an error if that ends the Find.
func (f *finder) hear(a findAnswer) *actor.Error {
	delete(f.asked, a.node)
	switch e, _ := errors.AsType[*transport.Refused](a.err); {
	case a.err == nil && a.Code != 0:
		return a.Err()
	case a.err == nil:
		f.page.Add(a.Answer)
	case transport.Transient(a.err):
		f.failure = a.err
	case e.Handshake, e.Code == transport.CodeForbidden:
		f.lasting = index.Refusal(actor.CodeForbidden, "%v", a.err)
	default:
		f.lasting = index.Refusal(actor.CodeBadArgument, "%s: %v", f.c.nodeText(a.node),
			explainOldNode(e))
	}
	return nil
}

// late returns the error for a Find whose context has ended.
func (f *finder) late(ctx context.Context) *actor.Error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return index.Refusal(actor.CodeCanceled, "the context was cancelled").WithCause(ctx.Err())
	}
	if !f.lacksShard() {
		return f.r.UnknownClass()
	}
	shard, _ := f.page.Missing(ring.MaxShards)
	why := ""
	if f.failure != nil {
		why = fmt.Sprintf(" (%v)", f.failure)
	}
	e := index.Refusal(actor.CodeDeadline, "no owner of shard %d has answered in time%s; try "+
		"again, and if this persists, run doctor", shard, why).WithCause(ctx.Err())
	return cmp.Or(f.lasting, e)
}
