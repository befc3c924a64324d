package js

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/deferral"
	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/internal/sqlcursor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/workers/js/internal/ids"
	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
	"github.com/ringfence/ringfence/actor/workers/js/internal/place"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// ClassName is the name of the class that Runtime.Class returns. No object has it.
const ClassName = "RingfenceScript"

// Class returns the class that serves all classes of the Source.
func (rt *Runtime) Class() actor.Class {
	source := rt.cfg.Source
	return hosting.DefineTable(ClassName, rt.newObject,
		map[string]hosting.Handler[*object]{"": {Call: serveCharged}},
		actor.Interleaved(), func(o *hosting.ClassOptions) {
			o.Family = &family.Family{Serves: source.Serves, Names: source.Classes, Quiet: isQuiet,
				ServeDirect: rt.servePush, DirectMethod: pushMethod,
				Work: &rt.work, NoteStop: rt.work.noteStop, DelayAlarm: delayAlarm,
				Version: func(v any) string { return v.(*object).lastVersion() },
				IdempotencyTTL: func(v any) time.Duration {
					return time.Duration(v.(*object).keyTTL.Load())
				}}
		})
}

// object is an activation. New code replaces its instance, and the host does not notice. Only the
// event that has the turn uses the fields.
type object struct {
	rt    *Runtime
	id    actor.ID // for a facet, that of its root
	facet *facet   // nil for a root
	state *actor.State
	host  seam.Script
	db    *sqlite.DB // nil until the first statement

	deferred deferral.Transaction // of db
	cursor   sqlcursor.Cursor     // of the last statement, if that has more than one batch

	keySize      keySize
	chain        alarmChain
	leftSections []section // see scope.leaveSections
	heldCalls    callList  // of the open transaction: see scope.transaction

	dataKey string    // the value of program.OldIDKey; empty if there is none
	aliasOf actor.Ref // set if that key names another object

	in        *instance     // nil until the first event
	busy      int           // events in progress on in
	last      chan struct{} // closed when the last event that waits for a new instance has begun
	lastEvent time.Time     // that was no task

	pins         pins
	pace         place.Pace
	refusedAt    time.Time // see awaitRoom
	socketEvents int       // those within enter

	keyTTL atomic.Int64 // the class's idempotencyTtl, as a time.Duration
	// version is that of the last instance. It is a copy, so that it keeps no Program in memory.
	version atomic.Pointer[string]

	upgrades upgrades
	closing  map[*actor.Socket]bool // those whose Closed waits for an instance

	// These let drop end the instance without the turn.
	living    atomic.Pointer[instance] // nil once it has ended
	isDropped atomic.Bool

	isWatched atomic.Bool // see tellParent
}

// tableTime is how long the first event under a token waits for the table of deployments.
const tableTime = 20 * time.Second

func (rt *Runtime) newObject(ctx context.Context, s *actor.State) (*object, error) {
	h, ok := hosting.Pages(s).(seam.Script)
	if !ok {
		return nil, errors.New("this host cannot run JavaScript")
	}
	if f, ok := h.Start().(*facet); ok {
		return rt.newFacetObject(s, h, f), nil
	}
	o := &object{rt: rt, id: s.ID(), state: s, host: h}
	// Without a Program, the caller may know a deployment that this process has not heard of yet.
	if err := o.readTable(ctx, rt.cfg.Source.ForObject(o.id) == nil); err != nil {
		return nil, err
	}
	p := rt.cfg.Source.ForObject(o.id)
	if p == nil {
		return nil, o.unknown()
	}
	if err := o.loadOldID(ctx, p); err != nil {
		return nil, err
	}
	if err := o.loadAlarmChain(ctx); err != nil {
		return nil, err
	}
	h.OnDrop(o.drop)
	return o, nil
}

// drop ends the instance, because the activation is gone.
func (o *object) drop() {
	o.isDropped.Store(true)
	if in := o.living.Load(); in != nil {
		in.end(errDropped)
	}
}

// own makes a new instance end with the activation and with its isolate. Contexts with a child each
// would take a third of an idle object's memory.
func (o *object) own(in *instance) {
	life := in.iso.life
	in.mu.Lock()
	o.living.Store(in)
	in.unwatch = context.AfterFunc(life, func() { in.end(context.Cause(life)) })
	in.mu.Unlock()

	if o.isDropped.Load() {
		in.end(errDropped)
	}
}

// readTable reads the table of deployments anew before the first event under a shard's token. Every
// earlier owner has read its table before that. Otherwise an object whose owner heard of a
// deployment and died could go back to the older code.
func (o *object) readTable(ctx context.Context, again bool) error {
	rt := o.rt
	shard, token := o.host.Tenure()
	rt.mu.Lock()
	fresh := rt.fresh[shard] == token
	rt.mu.Unlock()
	if !again && fresh {
		return nil
	}
	err := o.state.Await(ctx, func(context.Context) error {
		// Not the event's context: its caller has nothing to do with this request.
		ctx, cancel := context.WithTimeout(context.Background(), tableTime)
		defer cancel()
		return rt.cfg.Source.Refresh(ctx)
	})
	if err != nil {
		return fmt.Errorf("cannot read the table of deployments: %v; %w", err, seam.Blameless{})
	}
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.fresh[shard] = max(rt.fresh[shard], token)
	return nil
}

func (o *object) unknown() error {
	return &actor.Error{Code: actor.CodeUnknownClass, Outcome: actor.DidNotRun,
		Message: fmt.Sprintf("no class %q: no Worker has it any more", o.id.Class)}
}

func (o *object) lastVersion() string {
	if v := o.version.Load(); v != nil {
		return *v
	}
	return ""
}

// alive returns the instance, or nil if there is none or it has ended.
func (o *object) alive() *instance {
	if o.in == nil || o.in.life.Err() != nil {
		return nil
	}
	return o.in
}

// enter returns the instance on which an event must run. It makes one if need be. Events that wait
// for that keep their order.
func (o *object) enter(ctx context.Context) (*instance, error) {
	o.lastEvent = time.Now()
	// A call that comes back stays with the version that waits for it.
	if in := o.alive(); in != nil &&
		(o.last == nil && !in.isOutdated() || o.facet == nil && o.host.Inner(ctx)) {
		return in, nil
	}
	before, mine := o.last, make(chan struct{})
	o.last = mine
	defer func() {
		close(mine)
		if o.last == mine {
			o.last = nil
		}
	}()
	if before != nil {
		if err := o.awaitClosed(ctx, before); err != nil {
			return nil, err
		}
	}
	if in := o.alive(); in != nil {
		if err := o.awaitOld(ctx, in); err != nil {
			return nil, err
		}
	}
	if in := o.alive(); in != nil {
		return in, nil
	}
	if o.in != nil { // it must have closed its sockets before the next one has any
		o.in.end(nil)
	}
	if err := o.host.BeginSession(ctx); err != nil {
		return nil, err
	}
	if err := o.awaitRoom(ctx); err != nil {
		return nil, err
	}
	p, err := o.findProgram(ctx)
	if err != nil {
		return nil, err
	}
	return o.construct(ctx, p)
}

// findProgram returns the Program for a new instance.
func (o *object) findProgram(ctx context.Context) (*program.Program, error) {
	if o.facet != nil {
		return o.awaitStart(ctx)
	}
	if p := o.rt.cfg.Source.ForObject(o.id); p != nil {
		return p, nil
	}
	return nil, o.unknown()
}

func (o *object) awaitClosed(ctx context.Context, c <-chan struct{}) error {
	return o.state.Await(ctx, func(ctx context.Context) error {
		select {
		case <-c:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		return nil
	})
}

// construct runs the JavaScript constructor, in a critical section. If it throws, the activation is
// reset.
func (o *object) construct(ctx context.Context, p *program.Program) (*instance, error) {
	o.version.Store(new(p.Version))
	o.host.ReplaceScript()
	span := o.rt.beginSpan(p, "construct")
	defer span.count()
	in, err := o.rt.newInstance(p, o, nil)
	if err != nil {
		return nil, err
	}
	o.own(in)
	o.in, o.busy = in, 0
	o.chain.isConstructing = true
	defer func() { o.chain.isConstructing = false }()

	ctx = context.WithoutCancel(ctx)
	return in, o.state.BlockConcurrency(context.WithValue(ctx, seam.ConstructorKey{}, true),
		func(context.Context) error {
			ttl, err := o.runConstructor(ctx, in)
			span.ok = err == nil
			if t, ok := errors.AsType[*thrown](err); ok {
				o.host.NoteConstructor(ctx, t.Error())
				return in.resetBy(ctx, t)
			}
			if err == nil {
				o.host.NoteConstructor(ctx, "")
				text, _ := ttl.(string)
				d, _ := time.ParseDuration(text) // 0 if the class chooses none
				o.keyTTL.Store(int64(d))
			}
			return err
		})
}

// runConstructor returns the class's idempotencyTtl.
func (o *object) runConstructor(ctx context.Context, in *instance) (any, error) {
	if o.facet != nil {
		if err := in.limitFacetStorage(); err != nil {
			return nil, err
		}
		return in.constructFacet(ctx)
	}
	if err := o.restoreSockets(ctx, in); err != nil {
		return nil, err
	}

	var name any
	if text, named := ids.Name(o.id.Key); named {
		name = text
	}
	return in.event(ctx, nil, "construct", in.iso.version.Classes[o.id.Class].Export, o.id.Class,
		o.id.Key, name)
}

var errDropped = &actor.Error{Code: actor.CodeAborted, Outcome: actor.MayHaveRun, Retryable: true,
	Reset: true, Message: "Durable Object storage is no longer accessible."}

// errUnused ends an instance that only its timers, operations and stubs have kept for keptFor.
var errUnused = new(*errDropped)

// use counts an event as in progress on in. Call the result at its end.
func (o *object) use(in *instance) func() {
	if in == o.in {
		o.busy++
	}
	return func() {
		if in != o.in {
			return
		}
		o.busy--
		in.noteEvent()
	}
}

// event runs a handler of runtime/host.js as the event of ctx: see instance.event.
func (o *object) event(ctx context.Context, name string, args ...any) (any, error) {
	in, err := o.enter(ctx)
	if err != nil {
		return nil, err
	}
	return o.eventOn(ctx, in, name, args...)
}

// eventOn is event for the instance that enter has just returned.
func (o *object) eventOn(ctx context.Context, in *instance, name string, args ...any) (any, error) {
	defer o.use(in)()
	if err := o.host.EnterScript(ctx); err != nil {
		return nil, err
	}
	span := o.rt.beginSpan(in.iso.version.Program, name)
	defer span.count()
	use := in.beginFacetUse(ctx)
	v, err := in.event(ctx, nil, name, args...)
	use.noteResult(name, args, v, err)
	span.noteResult(ctx, name, v, err)
	if t, ok := errors.AsType[*thrown](err); ok && t.name != noMethod {
		level := slog.LevelInfo
		if name == "alarm" { // it has no caller
			level = slog.LevelError
		}
		in.logThrown(ctx, level, t)
	} else if err == nil && name == "fetch" {
		o.host.NoteStatus(ctx, readAnswer(v).status)
	}
	return v, err
}

// task runs the callbacks of an instance whose events have ended. It ends an instance of older code
// whose time has come, and one that only its timers have kept for too long.
func (o *object) task(ctx context.Context, in *instance) error {
	defer o.pin().unpin()
	if in != o.alive() {
		return nil
	}

	in.noteUse(o.lastEvent)
	switch do, _, _ := o.decideUpdate(in, false); {
	case do == pending.Replace:
		return o.replace(ctx, in)
	case o.busy > 0:
	case time.Since(o.lastEvent) > keptFor && !in.isKeptByCaller():
		if in.closeIdleSockets() {
			o.lastEvent = time.Now() // so that their close events run
			break
		}
		in.end(errUnused)
		return nil
	}
	defer o.use(in)()
	err := in.runTask(ctx)
	if in.life.Err() == nil {
		return cmp.Or(err, in.saveMarks(ctx, maxMarkPause), o.submitTask(ctx))
	}
	return nil
}
