package jstest

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/internal/kit"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// Source is a program.Source with one Program for all objects, and those of SetWorker.
type Source struct {
	Program atomic.Pointer[program.Program]
	Files   map[string][]byte              // by their hashes
	Update  atomic.Pointer[program.Update] // of all Workers; nil: the zero value
	Rollout sync.Map                       // Programs by key, for objects that differ from their class

	others sync.Map // Programs by the names of their Workers
}

// SetWorker adds or replaces a further Worker.
func (s *Source) SetWorker(p *program.Program) { s.others.Store(p.Worker, p) }

func (s *Source) findProgram(matches func(*program.Program) bool) *program.Program {
	if p := s.Program.Load(); p != nil && matches(p) {
		return p
	}
	for _, other := range s.others.Range {
		if p := other.(*program.Program); matches(p) {
			return p
		}
	}
	return nil
}

// ForWorker implements program.Workers.
func (s *Source) ForWorker(name, _ string) *program.Program {
	return s.findProgram(func(p *program.Program) bool { return p.Worker == name })
}

// FindUpdate implements program.Updates.
func (s *Source) FindUpdate(string) program.Update {
	if u := s.Update.Load(); u != nil {
		return *u
	}
	return program.Update{}
}

// Serves implements program.Source.
func (s *Source) Serves(class string) bool { return s.ForObject(actor.ID{Class: class}) != nil }

// Classes implements program.Source.
func (s *Source) Classes() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Program.Load().Classes)),
		func(class string) bool { return !s.Serves(class) })
}

// Refresh implements program.Source.
func (s *Source) Refresh(context.Context) error { return nil }

// ForObject implements program.Source.
func (s *Source) ForObject(id actor.ID) *program.Program {
	if p, ok := s.Rollout.Load(id.Key); ok {
		return p.(*program.Program)
	}
	return s.findProgram(func(p *program.Program) bool { return p.Classes[id.Class].Export != "" })
}

// File implements program.Source.
func (s *Source) File(_ context.Context, hash string) ([]byte, error) {
	if b, ok := s.Files[hash]; ok {
		return b, nil
	}
	return nil, fmt.Errorf("no file %s", hash)
}

// NewProgram returns a Program of a module, which binds the classes that it exports and the Go
// classes. RINGFENCE_TEST_ENGINE names its engine, so that one set of tests serves both.
func NewProgram(code string, goClasses ...actor.Class) *program.Program {
	p := &program.Program{Worker: "test", Version: "1", Code: []byte(code),
		Bindings: map[string]string{}, Classes: map[string]program.Class{},
		Engine: program.Engine(os.Getenv("RINGFENCE_TEST_ENGINE"))}
	for _, rest := range strings.Split(code, "export class ")[1:] {
		name := strings.Fields(rest)[0]
		p.Bindings[name], p.Classes[name] = name, program.Class{Export: name, Secret: []byte(name)}
	}
	for _, c := range goClasses {
		p.Bindings[c.Name()], p.Classes[c.Name()] = c.Name(),
			program.Class{Secret: []byte(c.Name())}
	}
	return p
}

// World is the objects of a module. The embedded Object has the test kit's faults and time.
type World struct {
	*actortest.Object[any]
	Runtime *js.Runtime
	Source  *Source

	t   testing.TB
	mu  sync.Mutex
	log strings.Builder
}

// New returns a World for a module.
func New(t testing.TB, code string, goClasses ...actor.Class) *World {
	t.Helper()
	return NewWith(t, js.Config{}, NewProgram(code, goClasses...), goClasses...)
}

// NewWith is New for a Program, and for other settings than the defaults.
func NewWith(t testing.TB, cfg js.Config, p *program.Program, goClasses ...actor.Class) *World {
	t.Helper()
	w := &World{t: t, Source: new(Source)}
	w.Source.Program.Store(p)
	cfg.Source, cfg.Logger = w.Source, slog.New(slog.NewTextHandler(logWriter{w}, nil))
	cfg.Objects = func(id actor.ID) actor.Ref { return w.Object.Object(id.Class, id.Key) }
	cfg.Dial = func(ctx context.Context, id actor.ID,
		r subscription.Open) (handshake.End, *subscription.Opened, error) {
		return kit.FindDial(w.Object)(ctx, id, r)
	}
	w.Runtime = js.New(cfg)
	t.Cleanup(func() {
		w.Runtime.Close()
		if t.Failed() {
			t.Logf("the log:\n%.4000s", w.Log())
		}
	})
	w.Object = actortest.New[any](t, w.Runtime.Class(), "unused", actortest.With(goClasses...),
		actortest.Logger(cfg.Logger))
	return w
}

type logWriter struct{ w *World }

func (l logWriter) Write(b []byte) (int, error) {
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	return l.w.log.Write(b)
}

// Log returns all that was logged.
func (w *World) Log() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.log.String()
}

// Ref returns a reference to an object, given as Class/Key.
func (w *World) Ref(object string) actor.Ref {
	class, key, _ := strings.Cut(object, "/")
	return w.Object.Object(class, key)
}

// Call calls a method, and returns its result as JSON with sorted keys, or "error: " and the error.
func (w *World) Call(object, method string, arg any) string {
	var result any
	if err := w.Ref(object).Call(w.t.Context(), method, arg, &result); err != nil {
		return "error: " + err.Error()
	}
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if e.Encode(result) != nil {
		return fmt.Sprint(result)
	}
	return strings.TrimSpace(b.String())
}

// Eval runs the body of an async method in a new World, and returns what Call does. The method has
// this.ctx and this.env, in which Test is its class.
func Eval(t testing.TB, body string) string {
	t.Helper()
	return New(t, `import { DurableObject } from "cloudflare:workers"; `+
		"export class Test extends DurableObject { async run() {"+body+"\n} }").Call("Test/a",
		"run", nil)
}
