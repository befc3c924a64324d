package js

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/ringfence/ringfence/actor/js/email"
	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/actor/js/internal/budget"
	"github.com/ringfence/ringfence/actor/js/internal/compose"
	"github.com/ringfence/ringfence/actor/js/program"
)

var errEmailGone = engine.Throw("Error", "cannot use the message outside of its handler email")

// Email runs the handler email, and waits for its promises of waitUntil. It returns an
// *email.Rejection after setReject. Any other error is temporary. Afterwards m.Raw may be closed.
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
	l := in.newInlet(in.newNumber())
	defer l.close()
	l.open(received.Open(), int64(received.Size()))

	result, err := r.call(ctx, "email", m.From, m.To, received.HeaderLines(), l.handle())
	if reason, isRejected := result.(string); isRejected {
		r.trigger.rejection = &email.Rejection{Reason: in.iso.version.redactor.Replace(reason)}
	}
	return err
}

// findReceived returns the message of the instance with a number. Code may keep a message in a
// global variable, and must not forward another one with it.
func (s *step) findReceived(number int) (*compose.Received, error) {
	r := s.in.request
	if s.in.number != number || r == nil || r.trigger == nil || r.trigger.received == nil {
		return nil, errEmailGone
	}
	return r.trigger.received, nil
}

func (s *step) replyEmail(a engine.Args) (any, error) {
	m, err := s.findReceived(a.Int(3))
	if err != nil {
		return nil, err
	}
	return s.sendDraft(a, func(c compose.Composer, d compose.Draft) (*compose.Result, error) {
		r, err := c.Reply(m, d)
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
	op, err := s.beginEmail(a)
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

	return in.relayEmail(func(c compose.Composer) (*compose.Result, error) {
		r, err := c.Forward(m, to, headers)
		m.NoteAnswer(r, false, headers)
		return r, err
	})
}
