package js

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"regexp"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/compose"
	"github.com/ringfence/ringfence/actor/workers/traffic"
)

const (
	// A draft is charged with draftCopies times its size, for its encoded forms, and draftOverhead.
	draftCopies   = 3
	draftOverhead = 16 << 10
	// messageIDLength is Cloudflare's.
	messageIDLength = 36
)

// HasEmailRelay reports whether send_email bindings exist.
func (rt *Runtime) HasEmailRelay() bool { return rt.cfg.EmailRelay != nil }

// sendEmail is send of the binding whose name is a[3].
func (s *step) sendEmail(a engine.Args) (any, error) {
	for _, b := range s.in.iso.version.Local {
		if b.Kind != binding.SendEmail || b.Name != a.Text(3) {
			continue
		}
		return s.sendDraft(a, func(c compose.Composer, d compose.Draft) (*compose.Result, error) {
			var rules binding.EmailRules
			if err := json.Unmarshal([]byte(b.Props), &rules); err != nil {
				return nil, err
			}
			return c.Send(d, rules)
		})
	}
	return nil, engine.Throw("TypeError", "Illegal invocation")
}

// sendDraft sends the draft whose JSON is a[1], and whose raw text or attachments are a[2].
func (s *step) sendDraft(a engine.Args,
	build func(compose.Composer, compose.Draft) (*compose.Result, error)) (any, error) {
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}

	text, contents := a.Text(1), a.List(2)
	size := len(text)
	for i := range contents {
		size += len(contents.Bytes(i))
	}
	if size > email.MaxIncoming {
		op.finishEmail("", compose.ErrTooLarge)
		return nil, nil
	}

	in, chain := s.in, s.findChain()
	isAwaited := s.hasWaitingEmail()
	outbox, charge := &in.iso.rt.outbox, draftCopies*size+draftOverhead
	d, err := decodeDraft(text, contents)
	if err == nil {
		err = outbox.Take(charge)
	}
	if err != nil {
		op.finishEmail("", err)
		return nil, nil
	}

	// The message waits until the object's earlier writes are durable, and its lease is valid.
	// Otherwise it could confirm an order that the next owner has never seen.
	s.leave(func(err error) {
		if err != nil {
			outbox.Release(charge)
			op.complete(nil, err)
			return
		}
		id, err := in.relayEmail(chain, func(c compose.Composer) (*compose.Result, error) {
			return build(c, d)
		})
		outbox.Release(charge)

		// A message in a loop may be an invoice, so the handler must go on and store it.
		refusal, isRefused := errors.AsType[*email.Error](err)
		if isAwaited && isRefused && refusal.Code == compose.CodeLoop {
			op.complete([]any{"", "", refusal.Text, "error"}, nil)
			return
		}
		op.finishEmail(id, err)
	})
	return nil, nil
}

func decodeDraft(text string, contents engine.Args) (d compose.Draft, err error) {
	err = json.Unmarshal([]byte(text), &d)
	if d.IsRaw {
		d.Raw = contents.Bytes(0)
	}
	for i := range d.Attachments {
		d.Attachments[i].Content = contents.Bytes(i)
	}
	return d, err
}

// relayEmail builds a message, and returns its ID once the relay has accepted it. It goes on when a
// request ends, since an interruption would only make the outcome unknown. But an owner that has
// lost its shard stops at once, as with fetch. So does a handler that was cut off: the mail server
// repeats its message, so the relay would get two copies.
func (in *instance) relayEmail(chain compose.Chain,
	build func(compose.Composer) (*compose.Result, error)) (string, error) {
	cfg := &in.iso.rt.cfg
	if cfg.Offline != nil {
		cfg.Offline.NoteRequest()
		return "", errors.New("cannot send the message: nothing leaves a check")
	}
	if cfg.EmailRelay == nil {
		return "", errors.New("cannot send the message: this process has no relay; start it " +
			"with --email-relay")
	}

	if turn := in.emailTurn(); turn != nil {
		if err := turn.beginSending(); err != nil {
			in.end(err) // code that caught the error could note the message as done
			return "", err
		}
		defer time.AfterFunc(slowRelayTime, turn.release).Stop()
	}

	r, err := build(compose.Composer{Worker: in.iso.version.Worker, Domains: cfg.EmailDomains,
		Now: time.Now(), Unique: compose.MarkUnique((rand.Text() + rand.Text())[:messageIDLength]),
		Chain: chain, Cause: in.received()})
	if err != nil {
		return "", err
	}

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	stop := context.AfterFunc(in.life, func() {
		if why := context.Cause(in.life); why == error(errDropped) || why == errEmailDeferred {
			cancel()
		}
	})
	defer stop()

	err = cfg.EmailRelay.Send(ctx, r.Message)
	if ctx.Err() == nil {
		in.noteSent(r.ID, err)
	}
	return r.ID, err
}

// addressWord matches an address in a relay's reply, with the punctuation around it.
var addressWord = regexp.MustCompile(`\S*(".*")?@\S*`)

// noteSent notes the relay's answer for doctor. An error of another type than email.Error, such as
// that of a hold, does not come from the relay.
//
// Each message is a source of its own. With the recipient as the source, a dead relay would look
// like one bad mailbox to a Worker that writes only to its team.
func (in *instance) noteSent(id string, err error) {
	v, meter := in.iso.version, &in.iso.rt.traffic
	switch refusal, isOfRelay := errors.AsType[*email.Error](err); {
	case err == nil:
		meter.NoteEmail(v.Program, traffic.EmailSent, id, "")
	case isOfRelay && !refusal.IsOfMessage && !refusal.IsEarly:
		failure := addressWord.ReplaceAllString(v.redactor.Replace(refusal.Text), "ADDRESS")
		meter.NoteEmail(v.Program, traffic.EmailSent, id, failure)
	}
}

// finishEmail completes an operation with an error's code and text, or with "" and a message's ID.
// After an omission the ID is empty, and a warning follows.
func (op operation) finishEmail(id string, err error) {
	omission, isOmitted := errors.AsType[compose.Omission](err)
	switch refusal, hasCode := errors.AsType[*email.Error](err); {
	case err == nil:
		op.complete([]any{"", id}, nil)
	case isOmitted:
		op.complete([]any{"", "", omission.Error()}, nil)
	case hasCode && refusal.Code != "":
		op.complete([]any{refusal.Code, refusal.Text}, nil)
	case errors.Is(err, budget.ErrFull):
		op.complete([]any{"E_RATE_LIMIT_EXCEEDED", budget.ErrFull.Message}, nil)
	default:
		op.complete([]any{"E_INTERNAL_SERVER_ERROR", err.Error()}, nil)
	}
}
