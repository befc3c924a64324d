package host

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/host/post"
)

// maxMessageMethod leaves room for post.MethodPrefix in the name of a call.
const maxMessageMethod = 120

// SendMessage implements actor.State.Send.
func (b *instance) SendMessage(ctx context.Context, to actor.ID, method string, arg []byte,
	replyTo, tag string) error {
	r, err := b.enter(ctx)
	if err != nil {
		return err
	}
	if err := b.refuseNested("send a message"); err != nil {
		return err
	}
	m := post.Message{To: to, Method: method, ReplyTo: replyTo, Tag: tag, Arg: arg,
		Cause: r.ensureCause(ctx), Trace: encodeContext(ctx)}
	if err := r.class.checkMessage(&m); err != nil {
		return b.badWork("cannot send %.60q to %v: %v", method, to, err)
	}
	l := limiting{r}
	return l.admit(func() (limit.Verdict, error) { return l.send(&m) })
}

// send is one try to add m to the batch, for limiting.admit.
func (l limiting) send(m *post.Message) (limit.Verdict, error) {
	r, b := l.r, l.r.b
	size, outbox := l.measure()
	spilled, _ := r.pending.Overflow.Sent()
	if v := l.describe().AdmitSend(size, outbox); v == limit.Refuse {
		return v, b.overloaded(fmt.Sprintf("cannot send %s to %v: %d messages of this object "+
			"wait, %d of them from this event; send less at a time, or see with inspect what "+
			"holds them up", m.Method, m.To, outbox.Count, size.Sent+spilled))
	} else if v != limit.Proceed {
		return v, nil
	}
	m.Origin = r.s.work.office.Origin()
	ws := m.Writes(r.Object, int(r.pending.Sent))

	// The other half of the batch is left to schedules and the like, which cannot overflow.
	_, room := r.room()
	if spilled > 0 || (size.Bytes > room/2 || size.Sent > limit.MaxSent/2) && r.mayOverflow() {
		return l.overflowMessage(ws[0].Value)
	}
	return b.addLocked(r, ws, gated)
}

// checkMessage says why an object of the class cannot send m.
func (cl *class) checkMessage(m *post.Message) error {
	switch {
	case len(m.Arg) > post.MaxArg:
		return errors.New("the argument has more than 64 KiB; store the data and send its key")
	case len(m.Tag) > post.MaxTag:
		return errors.New("the tag of ReplyTo has more than 1 KiB")
	case max(len(m.Method), len(m.ReplyTo)) > maxMessageMethod:
		return errors.New("the name of a method has more than 120 bytes")
	case m.ReplyTo == "":
		return nil
	}
	replyTo := cl.method(m.ReplyTo)
	if replyTo == nil {
		return errors.New("ReplyTo: " + cl.NoMethod(m.ReplyTo).Message)
	}
	if !slices.Contains(replyTypes, replyTo.Arg) {
		return errors.New("ReplyTo: the method " + m.ReplyTo + " must take an actor.Reply")
	}
	return nil
}

var replyTypes = []reflect.Type{reflect.TypeFor[actor.Reply](), reflect.TypeFor[*actor.Reply](),
	reflect.TypeFor[any]()}
