package js

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

func backendOf(s *actor.Socket) seam.Socket { return hosting.BackendOf(s).(seam.Socket) }

// kept is the host's attachment of a socket. The gateway has it too, so it outlives instances and
// owners. Nodes of different versions exchange it: add fields, and change none.
// For automatic responses, package subscription reads Hibernates and Settings, and sets Answered.
type kept struct {
	// Hibernates is false for a socket of accept(), which ends with its instance.
	Hibernates bool     `msgpack:"h,omitempty"`
	Attachment []byte   `msgpack:"a,omitempty"`
	Answered   int64    `msgpack:"t,omitempty"` // the last automatic response, in Unix ms
	Settings   settings `msgpack:"s"`
	Working    bool     `msgpack:"w,omitempty"` // the instance has work: see socket_mark.go
}

// settings belong to the object. Each hibernating socket has a copy.
type settings struct {
	Automatic bool   `msgpack:"a,omitempty"`
	Request   string `msgpack:"q,omitempty"`
	Response  string `msgpack:"r,omitempty"`
	Timeout   int    `msgpack:"t,omitempty"` // ms; it is only kept
}

// socket is a WebSocket of an object.
type socket struct {
	kept
	host    seam.Socket
	tags    []string
	number  int  // its link; 0 if no instance has it
	named   bool // the response of the object's fetch has named it
	closed  bool // by JavaScript
	changed bool // it is in sending.changed
}

// readSocket returns what the host has of s. It is not named yet while Accept runs.
func readSocket(s *actor.Socket) *socket {
	k := &socket{host: backendOf(s)}
	tags, raw := k.host.State()
	k.tags, k.named = tags, raw != nil
	if k.named && actor.Unmarshal(raw, &k.kept) != nil { // a Go class has had this name
		k.kept = kept{}
	}
	return k
}

func (k *socket) save(ctx context.Context) error {
	raw, err := actor.Marshal(&k.kept)
	if err != nil {
		return err
	}
	return k.host.Keep(ctx, k.tags, raw)
}

// dismiss closes a socket whose listeners or whose work have gone with their instance. Without its
// attachment, its close runs no handler, as in workerd. A client may be back before that event, and
// a handler that ends the session of the old socket would end the new one.
func (k *socket) dismiss(ctx context.Context) error {
	if k.Hibernates {
		if err := k.host.Keep(ctx, nil, nil); err != nil {
			return err
		}
	}
	return k.host.Close(ctx, seam.ResetCode, seam.ResetReason)
}

// socketTable has the sockets of an object's instance. Only the event that has the turn uses it.
type socketTable struct {
	byID     map[string]*socket
	unlisted []*socket // hibernating ones from before the instance, until getWebSockets has asked
	settings settings
	hasSet   bool // the instance has set the settings
	marks    marks
	running  []running // see handle
	halfOpen []halfOpenLink
	thens    []func(context.Context) // see finishSettled
	waiting  bool                    // a task waits for those
	upgraded bool                    // the instance has answered a request for a socket
}

func (in *instance) addSocket(k *socket) {
	if in.sockets.byID == nil {
		in.sockets.byID = map[string]*socket{}
	}
	in.object.host.GuardSockets(in.isFragile)
	in.sockets.marks.uneven = in.sockets.marks.uneven || k.Working != in.sockets.marks.set.Load()
	k.number, in.sockets.byID[k.host.ID()] = in.addLink(k), k
}

func (in *instance) removeSocket(k *socket) {
	delete(in.links, k.number)
	in.unlistSocket(k)
}

// unlistSocket is removeSocket for a socket to which JavaScript may still send.
func (in *instance) unlistSocket(k *socket) { delete(in.sockets.byID, k.host.ID()) }

// adopt adds a hibernating socket that an earlier instance has accepted.
func (in *instance) adopt(k *socket) {
	in.addSocket(k)
	in.sockets.unlisted = append(in.sockets.unlisted, k)
}

// adoptLate is adopt after the constructor. The socket may have missed a change of the settings,
// and its gateway would go on answering with the old pair.
func (in *instance) adoptLate(ctx context.Context, k *socket) error {
	in.adopt(k)
	if !in.sockets.hasSet || k.Settings == in.sockets.settings {
		return nil
	}

	k.Settings = in.sockets.settings
	return k.save(ctx)
}

// restoreSockets gives a new instance the object's hibernating sockets, and closes the others. It
// may wait for gateways, so it runs before the constructor's step: getWebSockets cannot wait.
func (o *object) restoreSockets(ctx context.Context, in *instance) error {
	all, err := o.state.Sockets(ctx, "")
	if err != nil {
		return err
	}
	open := len(all)
	// The host has forgotten these. The constructor must see them, or the handler of their close
	// would meet a socket that it does not know.
	for s := range o.closing {
		all = append(all, s)
	}
	for i, s := range all {
		switch k := readSocket(s); {
		case k.Hibernates && (i >= open || !o.isOrphan(k)):
			in.adopt(k)
			in.sockets.settings = k.Settings
		case k.named:
			err = errors.Join(err, k.dismiss(ctx))
		}
	}
	return err
}

// action is a message to a socket, or else its close.
type action struct {
	to      *socket
	message *message
	code    int
	reason  string
}

func (k *socket) send(s *step, m *message) {
	s.sent.actions = append(s.sent.actions, action{to: k, message: m})
}

func (k *socket) close(s *step, code int, reason string) {
	k.closed = true
	s.sent.actions = append(s.sent.actions, action{to: k, code: code, reason: reason})
}

func (s *step) change(k *socket) {
	if !k.changed {
		k.changed, s.sent.changed = true, append(s.sent.changed, k)
	}
}

// flushSockets gives the host what the step has done with the object's sockets. That leaves with
// the event's writes. The host may wait for a gateway that is behind, so this comes after the step.
func (s *step) flushSockets() error {
	// The caller's deadline must not keep half of a step's messages.
	ctx := context.WithoutCancel(s.ctx)
	for _, k := range s.sent.changed {
		k.changed = false
		err := s.withRoom(ctx, func() error { return k.save(ctx) })
		if errors.Is(err, actor.ErrOverloaded) { // it would wake with another state than it has
			s.in.log().ErrorContext(ctx, "a WebSocket is closed", "error", err)
			err = k.host.Close(ctx, codeLater, "the object's sockets have too many attachments")
		}
		if err != nil {
			return err
		}
	}
	for _, a := range s.sent.actions {
		if err := s.withRoom(ctx, func() error {
			if a.message == nil {
				return a.to.host.Close(ctx, a.code, a.reason)
			}
			return a.to.host.Share(ctx, a.message.binary, a.message.data)
		}); err != nil {
			return err
		}
	}
	return nil
}

// withRoom calls do. If the host holds too much for the event, that leaves first.
func (s *step) withRoom(ctx context.Context, do func() error) error {
	err := do()
	if err != nil && errors.Is(err, actor.ErrOverloaded) {
		if err = s.storage().Sync(ctx); err == nil {
			err = do()
		}
	}
	return err
}

// answer sends the automatic response, if m asks for it. Such a message gets here only if its
// gateway is older, had no owner for long, or did not know the pair yet.
func (k *socket) answer(ctx context.Context, to settings, m actor.Message) (ok bool, err error) {
	if !k.Hibernates || !to.Automatic || m.Binary != nil || m.Text != to.Request {
		return false, nil
	}
	k.Answered = time.Now().UnixMilli()
	return true, errors.Join(k.host.Send(ctx, actor.Message{Text: to.Response}), k.save(ctx))
}

var hibernationFuncs = map[string]stepFunc{
	"socketHibernate": onSocket(func(s *step, k *socket, a engine.Args) any {
		k.tags, k.Attachment = texts(a.List(1)), a.Bytes(2)
		k.Hibernates, k.Settings = true, s.in.sockets.settings
		k.Working = s.in.sockets.marks.set.Load()
		s.change(k)
		return nil
	}),
	"socketAttach": onSocket(func(s *step, k *socket, a engine.Args) any {
		k.Attachment = a.Bytes(1)
		s.change(k)
		return nil
	}),
	"socketAttachment": onSocket(func(_ *step, k *socket, _ engine.Args) any {
		if len(k.Attachment) == 0 {
			return nil
		}
		return k.Attachment
	}),
	"socketTags": onSocket(func(_ *step, k *socket, _ engine.Args) any { return k.tagList() }),
	"socketAnswered": onSocket(func(_ *step, k *socket, _ engine.Args) any {
		return max(k.Answered, k.host.Answered())
	}),

	"socketsUnlisted": own((*step).unlistedSockets),
	"autoResponse": own(func(s *step, _ engine.Args) (any, error) {
		if now := s.in.sockets.settings; now.Automatic {
			return []any{now.Request, now.Response}, nil
		}
		return nil, nil
	}),
	"setAutoResponse": own(func(s *step, a engine.Args) (any, error) {
		now := &s.in.sockets.settings
		now.Automatic, now.Request, now.Response = len(a) > 0, a.Text(0), a.Text(1)
		s.spreadSettings()
		return nil, nil
	}),
	"socketTimeout": own(func(s *step, _ engine.Args) (any, error) {
		return s.in.sockets.settings.Timeout, nil
	}),
	"setSocketTimeout": own(func(s *step, a engine.Args) (any, error) {
		s.in.sockets.settings.Timeout = a.Int(0)
		s.spreadSettings()
		return nil, nil
	}),
}

// onSocket makes a function whose first argument is a link. Its result is null if that has ended.
func onSocket(f func(*step, *socket, engine.Args) any) stepFunc {
	return func(s *step, a engine.Args) (any, error) {
		if k, ok := s.in.links[a.Int(0)].(*socket); ok {
			return f(s, k, a), nil
		}
		return nil, nil
	}
}

func (k *socket) tagList() []any {
	list := make([]any, len(k.tags))
	for i, tag := range k.tags {
		list[i] = tag
	}
	return list
}

func (s *step) unlistedSockets(engine.Args) (any, error) {
	var list []any
	for _, k := range s.in.sockets.unlisted {
		if s.in.sockets.byID[k.host.ID()] == k {
			list = append(list, []any{k.number, k.tagList()})
		}
	}
	s.in.sockets.unlisted = nil
	if list == nil {
		return nil, nil
	}
	return list, nil
}

func (s *step) spreadSettings() {
	s.in.sockets.hasSet = true
	now := s.in.sockets.settings
	for _, k := range s.in.sockets.byID {
		if k.Hibernates && k.Settings != now {
			k.Settings = now
			s.change(k)
		}
	}
}
