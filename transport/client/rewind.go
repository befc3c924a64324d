package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

// RewindOptions are the options of [Client.Rewind].
type RewindOptions struct {
	// As is the key of an empty object of the class. It gets the data, without the alarm, and the
	// object itself stays as it is.
	As string
	// DryRun only finds the moment.
	DryRun bool
	// Progress, if not nil, is called about once a second. step is a word such as "reading" or
	// "writing". total is 0 if the step has no measure.
	Progress func(step string, done, total int64)
}

// Rewound is the result of [Client.Rewind].
type Rewound struct {
	Moment string    // the name of the moment that the data is from
	Time   time.Time // of that moment
	Undo   string    // rewinding to this moment brings back all that the object had before
	Empty  bool      // the object had no data at the moment, and has none now
	Notes  []string  // such as a dropped expiry, or damaged files that were not needed
}

// Rewind puts an object back to a moment of the cluster's backup: its storage, database, alarm,
// schedules, expiry, index entries and idempotency keys, but not its messages.
// at is the name of a moment, a time in RFC 3339, or a duration such as "10m" for
// ten minutes ago. A time means the last moment not after it. opts may be nil. With TLS, Rewind
// needs the role admin.
//
// Other objects stay as they are. Calls of this one fail as not run while it is written.
//
// Rewind waits as long as the object needs, also through changes of its owner. It gives up when ctx
// ends, or when no node has answered for Options.Timeout. The error is an *actor.Error. If its
// outcome is DidNotRun, the object is unchanged and stays so. A rewind happens at most once.
func (c *Client) Rewind(ctx context.Context, class, key, at string,
	opts *RewindOptions) (Rewound, error) {
	r := rewinder{c: c, id: actor.ID{Class: class, Key: key}, began: time.Now()}
	if opts != nil {
		r.opts = *opts
	}
	for _, key := range []string{key, cmp.Or(r.opts.As, key)} { // JSON would alter invalid UTF-8
		if err := (actor.ID{Class: class, Key: key}).Validate(); err != nil {
			return Rewound{}, failure(actor.CodeBadArgument, actor.DidNotRun, err)
		}
	}
	r.q = transport.RewindRequest{Object: r.id.String(), At: at, As: r.opts.As,
		DryRun: r.opts.DryRun}
	if err := r.run(ctx); err != nil {
		return Rewound{}, err
	}
	return r.result, nil
}

// rewinder is the state of one Rewind between its requests.
type rewinder struct {
	c      *Client
	id     actor.ID
	opts   RewindOptions
	began  time.Time
	q      transport.RewindRequest
	addr   string // of the node that has answered last
	result Rewound
}

// maxTickets bounds how often a rewind begins anew, because its object has moved or other commands
// have changed it.
const maxTickets = 20

const pollPause = 100 * time.Millisecond // between two requests for the progress

func (r *rewinder) run(ctx context.Context) *actor.Error {
	for tickets, moving := 0, time.Now(); ; {
		a, err := r.ask(ctx)
		if err != nil {
			return r.giveUp(ctx, err)
		}
		if r.q.Ticket == "" { // a time is resolved once: later it could mean another moment
			r.q.At, r.q.Ticket = a.Moment, a.Ticket
			r.result.Moment, r.result.Time = a.Moment, a.Time
		}
		if a.State != transport.RewindStuck {
			moving = time.Now()
		}
		switch ended, err := r.ended(a); {
		case ended || r.q.DryRun:
			return err
		case a.State == transport.RewindVoid:
			r.q.Ticket, tickets = "", tickets+1
			if tickets == maxTickets {
				return r.failed(errors.New("it keeps moving, or other commands keep changing it"))
			}
		case a.State == transport.RewindStuck && time.Since(moving) > r.c.opts.Timeout:
			return r.inDoubt(fmt.Errorf("%s; the object is closed, and its owner keeps trying",
				a.Error))
		case a.State == transport.RewindFound:
			continue
		case r.opts.Progress != nil:
			r.opts.Progress(string(a.State), a.Done, a.Total)
		}
		sleep.For(ctx, pollPause/2+rand.N(pollPause)) // two senders must not stay in step
	}
}

// ended reports whether a response is the last one.
func (r *rewinder) ended(a *transport.RewindResponse) (bool, *actor.Error) {
	switch a.State {
	case transport.RewindDone:
		r.result.Undo, r.result.Empty, r.result.Notes = a.Undo, a.Empty, a.Notes
		return true, nil
	case transport.RewindFailed:
		return true, r.failed(errors.New(a.Error))
	case transport.RewindUnknown:
		return true, r.inDoubt(errors.New(a.Error))
	}
	return false, nil
}

// giveUp tries to end the ticket, so that nothing begins after Rewind has returned.
func (r *rewinder) giveUp(ctx context.Context, cause error) *actor.Error {
	if errors.As(cause, new(interruptedError)) && r.q.Ticket == "" {
		return r.failed(cause)
	} else if r.q.Ticket == "" {
		return failure(operatorCode(cause), actor.DidNotRun, cause)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), transport.MinAttemptTimeout)
	defer cancel()
	r.q.Cancel = true
	a, err := r.ask(ctx)
	if err != nil {
		return r.inDoubt(cause)
	}
	if ended, err := r.ended(a); ended {
		return err
	}
	if a.State == transport.RewindVoid {
		return r.failed(cause)
	}
	return r.inDoubt(fmt.Errorf("%w; the object is closed, and its owner continues the rewind",
		cause))
}

func (r *rewinder) failed(cause error) *actor.Error {
	return failure(operatorCode(cause), actor.DidNotRun,
		fmt.Errorf("cannot rewind %v: %w", r.id, adviseUnchanged(cause)))
}

// adviseUnchanged completes the error of a rewind that was interrupted before it had any effect.
func adviseUnchanged(cause error) error {
	if !errors.As(cause, new(interruptedError)) {
		return cause
	}
	return fmt.Errorf("%w; nothing was changed, so repeat the command if you still need it", cause)
}

func (r *rewinder) inDoubt(cause error) *actor.Error {
	return failure(operatorCode(cause), actor.MayHaveRun,
		fmt.Errorf("cannot tell how the rewind of %v ends: %w; run inspect", r.id, cause))
}

func (r *rewinder) ask(ctx context.Context) (*transport.RewindResponse, error) {
	b, err := r.c.askPatiently(ctx, &r.addr, transport.RequestRewind, func() []byte {
		r.q.WaitedMillis = time.Since(r.began).Milliseconds()
		body, _ := json.Marshal(&r.q) // it has no value that could fail
		return body
	})
	if err != nil {
		return nil, err
	}
	a := new(transport.RewindResponse)
	if err := json.Unmarshal(b, a); err != nil {
		return nil, fmt.Errorf("cannot read the response: %w", err)
	}
	return a, nil
}
