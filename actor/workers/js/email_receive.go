package js

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/compose"
	"github.com/ringfence/ringfence/actor/workers/program"
)

var (
	errEmailGone     = engine.Throw("Error", "cannot use the message outside of its handler email")
	errEmailDeferred = errors.New("the handler email was cut off, and its message is deferred")
)

// Email runs the handler email, and waits for its promises of waitUntil. It returns an
// *email.Rejection after setReject, and for a failure that each delivery would repeat. Any other
// error is temporary. Afterwards m.Raw may be closed.
func (rt *Runtime) Email(ctx context.Context, p *program.Program, m email.Incoming) error {
	turn, err := rt.awaitEmailTurn(ctx, p.Worker, m.Size)
	if err != nil {
		return err
	}

	ctx = context.WithValue(ctx, emailTurnKey{}, turn)
	out, err := rt.Event(ctx, p, &program.Event{Handler: program.Email, Name: m.To,
		Origin: cmp.Or(m.From, "<>"), Email: &m})
	if err := turn.end(); err != nil {
		return err
	}
	if out.Rejection != nil {
		return out.Rejection
	}
	return cmp.Or(err, out.Failure)
}

// callEmail streams the text to the handler, so Go holds only its start.
func (r *request) callEmail(ctx context.Context, m *email.Incoming) error {
	in := r.in
	account := in.iso.rt.budget.Account(budget.Bodies)
	defer account.Close()
	if err := account.Wait(ctx, int(min(m.Size, budget.Small))); err != nil {
		return err
	}
	received, err := compose.Receive(*m)
	if err != nil {
		return err
	}

	r.trigger.received = received
	r.trigger.turn, _ = ctx.Value(emailTurnKey{}).(*emailTurn)
	if chain := string(received.Chain()); chain != "" {
		c := tracing.From(ctx).WithEmailChain(chain)
		check := in.iso.rt.cfg.CheckUpgraded // the previous release would misread the mark
		if !received.IsBounce() && (check == nil || check() == nil) {
			c = c.WithWaitingEmail()
		}
		r.trace = makeLabel(tracing.With(ctx, c))
	}

	l := in.newInlet(in.newNumber())
	defer l.close()
	l.open(received.Open(), int64(received.Size()))

	result, err := r.call(ctx, "email", m.From, m.To, received.HeaderLines(), l.handle())
	if reason, isRejected := result.(string); isRejected {
		r.trigger.rejection = &email.Rejection{Reason: in.iso.version.redactor.Replace(reason)}
	}
	return err
}

// received returns nil unless the instance runs the handler email.
func (in *instance) received() *compose.Received {
	if r := in.request; r != nil && r.trigger != nil {
		return r.trigger.received
	}
	return nil
}

// findChain returns the chain of the email for which the code runs. Objects, services, queues,
// workflows and alarms get it with their trace context.
func (s *step) findChain() compose.Chain {
	if m := s.in.received(); m != nil {
		return m.Chain()
	}
	return compose.Chain(s.findLabel().readTrace().EmailChain())
}

// hasWaitingEmail reports whether an exception may keep the running code from storing an incoming
// message. A bounce does not count: code may need the exception to try another recipient.
func (s *step) hasWaitingEmail() bool {
	if m := s.in.received(); m != nil {
		return !m.IsBounce()
	}
	return s.findLabel().readTrace().HasWaitingEmail()
}

// findReceived returns the message of the instance with a number. Code may keep a message in a
// global variable, and must not forward another one with it.
func (s *step) findReceived(number int) (*compose.Received, error) {
	m := s.in.received()
	if s.in.number != number || m == nil {
		return nil, errEmailGone
	}
	return m, nil
}

func (s *step) explainFinalEmail(a engine.Args) (any, error) {
	return compose.ExplainFinal(a.Text(0)), nil
}

func (s *step) replyEmail(a engine.Args) (any, error) {
	m, err := s.findReceived(a.Int(3))
	if err != nil {
		return nil, err
	}
	if omission := m.CheckReply(); omission != nil { // neither a relay nor memory is needed for that
		op, err := s.begin(a)
		if err == nil {
			op.finishEmail("", omission)
		}
		return nil, err
	}

	return s.sendDraft(a, func(c compose.Composer, d compose.Draft) (*compose.Result, error) {
		r, err := c.Reply(d)
		m.NoteAnswer(r, true, nil)
		return r, err
	})
}

func (s *step) forwardEmail(a engine.Args) (any, error) {
	m, err := s.findReceived(a.Int(3))
	if err != nil {
		return nil, err
	}
	var headers []compose.Custom
	if err := json.Unmarshal([]byte(a.Text(2)), &headers); err != nil {
		return nil, err
	}
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}

	in, to := s.in, a.Text(1)
	s.leave(func(err error) {
		if err != nil {
			op.complete(nil, err)
		} else {
			op.finishEmail(in.forwardEmail(m, to, headers))
		}
	})
	return nil, nil
}

func (in *instance) forwardEmail(m *compose.Received, to string,
	headers []compose.Custom) (id string, _ error) {
	outbox, charge := &in.iso.rt.outbox, m.Size()+draftOverhead
	if err := outbox.Wait(in.life, charge); err != nil {
		return "", err
	}
	defer outbox.Release(charge)

	return in.relayEmail(m.Chain(), func(c compose.Composer) (*compose.Result, error) {
		r, err := c.Forward(to, headers)
		m.NoteAnswer(r, false, headers)
		return r, err
	})
}
