package backup

import (
	"context"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/internal/backup/moment"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// Names of requests. Operators send the first two; the others go between members.
const (
	requestMoment     = "moment"
	requestFullMoment = "moment.full"
	requestFull       = "backup.full" // a requestNow with Full
	requestNow        = "backup.now"  // a requestMoment that is passed to the writer
	requestStop       = "backup.stop"
	requestLook       = "backup.look"
	requestMark       = "backup.mark"
	requestLift       = "backup.lift"
	requestLog        = "backup.log"
	requestPage       = "backup.page"
	requestReplaced   = "backup.replaced"
)

// notice is what the writer tells all members with its look.
type notice struct {
	Token  shard.Token `msgpack:"token"`
	Stored []uint64    `msgpack:"stored"` // see backup.State
	File   string      `msgpack:"file"`
	Newest string      `msgpack:"newest"` // the newest moment that can be restored; may be empty
	Age    int64       `msgpack:"age"`    // of that moment, in milliseconds

	Encrypted *bool  `msgpack:"encrypted,omitempty"` // see memory
	Ended     string `msgpack:"ended,omitempty"`     // see memory.findEnded
}

type round struct {
	Token  shard.Token   `msgpack:"token"`
	Number uint64        `msgpack:"number"`
	Hold   time.Duration `msgpack:"hold,omitempty"` // its limit; 0 means the usual one
}

type position struct {
	Shard ring.ShardID `msgpack:"s"`
	Index uint64       `msgpack:"i"`
	Fence []byte       `msgpack:"f"`
}

func encodePosition(s ring.ShardID, p shard.Position) position {
	return position{s, p.Index, shard.AppendFence(nil, p.Fence)}
}

func (p *position) decode() (shard.Position, error) {
	f, err := shard.DecodeFence(p.Fence)
	return shard.Position{Index: p.Index, Fence: f}, err
}

// owned answers a look or a mark.
type owned struct {
	Positions []position `msgpack:"positions"`
	Now       int64      `msgpack:"now"`   // the node's clock, in microseconds since 1970
	Facts     facts      `msgpack:"facts"` // only in the answer to a look
}

func (o *owned) decode() (moment.Answer, error) {
	all := moment.Answer{}
	for _, p := range o.Positions {
		at, err := p.decode()
		if err != nil {
			return nil, err
		}
		all[p.Shard] = at
	}
	return all, nil
}

type lifted struct {
	Confirmed []ring.ShardID `msgpack:"confirmed"`
	Held      int64          `msgpack:"held"` // in microseconds
}

type logRequest struct {
	From position `msgpack:"from"`
	To   uint64   `msgpack:"to"`
}

type logResponse struct {
	Behind    bool          `msgpack:"behind"`
	Truncated bool          `msgpack:"truncated"`
	Packed    backup.Packed `msgpack:"packed"`
	Reached   position      `msgpack:"reached"`
}

type pageRequest struct {
	Shard   ring.ShardID `msgpack:"shard"`
	After   []byte       `msgpack:"after"`
	AtLeast uint64       `msgpack:"at_least"`
}

type nowRequest struct {
	Wait int64 `msgpack:"wait"` // how long the sender waits, in milliseconds
	// Full is the ID of a full backup. Repeated requests have the same one.
	Full string `msgpack:"full,omitempty"`
}

type momentResponse struct {
	Name string `msgpack:"name"`
}

type handler = func(context.Context, []byte) ([]byte, error)

// handle returns the handler of a request that a node answers once it belongs to a cluster.
func handle[Q, A any](b *Service, answer func(context.Context, Groups, Q) (A, error)) handler {
	return func(ctx context.Context, body []byte) ([]byte, error) {
		b.mu.Lock()
		c := b.cluster
		b.mu.Unlock()
		if c == nil {
			return nil, errStarting
		}
		var q Q
		if err := transport.DecodeBody(body, &q); err != nil {
			return nil, err
		}
		a, err := answer(ctx, c.Groups, q)
		if err != nil {
			return nil, err
		}
		return msgpack.Marshal(a)
	}
}

var errStarting = transport.Refuse(transport.CodeBusy, "the node is starting; ask again")

// ask sends a request to a member, which may be this one.
func ask[A any](ctx context.Context, b *Service, p Peers, to ring.NodeID, name string,
	q any) (a A, _ error) {
	body, err := msgpack.Marshal(q)
	switch {
	case err != nil:
	case to == b.cfg.Node:
		body, err = b.requests[name](ctx, body)
	case name == requestLook || name == requestMark || name == requestLift || name == requestStop:
		// Replies are held from mark to lift, so these must not queue behind pages. The look opens
		// the connection.
		body, err = p.AskUrgently(ctx, to, name, body)
	default:
		body, err = p.AskOften(ctx, to, name, body)
	}
	if err != nil {
		return a, err
	}
	return a, transport.DecodeBody(body, &a)
}
