package host

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

// tree is a world with the object treeRoot, in which the test nests activations. A path names one
// of them, with a letter for each level. The root's path is empty.
type tree struct {
	*world

	mu      sync.Mutex
	handles map[nestName]seam.Nested
}

type nestName struct {
	parent *probe
	name   string
}

type treeFunc = func(context.Context, *probe) (string, error)

var treeRoot = actor.ID{Class: "Room", Key: "r"}

// inTree runs fn with a lease that applies batches only while the test waits for an answer.
func inTree(t *testing.T, opts Options, fn func(t *testing.T, w *tree)) {
	t.Helper()
	inWorld(t, opts, func(t *testing.T, w *world) {
		w.l.proves.Store(true)
		fn(t, &tree{world: w, handles: map[nestName]seam.Nested{}})
	}, actor.Interleaved(), func(o *hosting.ClassOptions) {
		o.Family = &family.Family{Serves: func(class string) bool { return class == "Room" },
			Quiet: func(string) bool { return false }, Version: func(any) string { return "v1" }}
	})
}

func scriptOf(p *probe) seam.Script { return hosting.Pages(p.s).(seam.Script) }

// child returns the running child of p under a name, and makes one if necessary.
func (w *tree) child(p *probe, name string) seam.Nested {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := nestName{p, name}
	if n := w.handles[key]; n == nil || n.Err() != nil {
		w.handles[key] = scriptOf(p).Nest(name, "start of "+name)
	}
	return w.handles[key]
}

// define makes fn an argument of the method Do. Call it only while the host is blocked.
func (w *tree) define(fn treeFunc) string {
	name := fmt.Sprint(len(w.hooks.do))
	w.does(name, fn)
	return name
}

func callDo(ctx context.Context, n seam.Nested, name string) (result string, err error) {
	err = n.Ref().Call(ctx, "Do", name, &result)
	return result, err
}

// start calls the root, which passes the call down to path.
func (w *tree) start(path string, fn treeFunc, with ...func(*Call)) *pendingCall {
	w.wait()
	name := w.define(fn)
	for _, letter := range slices.Backward([]byte(path)) {
		inner := name
		name = w.define(func(ctx context.Context, p *probe) (string, error) {
			return callDo(ctx, w.child(p, string(letter)), inner)
		})
	}
	with = append(with, func(c *Call) { c.Object = treeRoot })
	p := w.send("", "Do", name, with...)
	w.wait()
	return p
}

// finish applies as few batches as p needs.
func (w *tree) finish(p *pendingCall) *pendingCall {
	w.t.Helper()
	w.advance(p.answered)
	return p
}

func (w *tree) advance(isDone func() bool) {
	w.t.Helper()
	for w.wait(); !isDone(); w.wait() {
		if _, asked, _ := w.l.count(); asked > w.l.confirmed {
			w.l.confirm()
		} else if w.unapplied() > 0 {
			w.l.apply(1)
		} else {
			w.t.Fatal("the host is stuck")
		}
	}
}

func (w *tree) unapplied() int {
	n, _, _ := w.l.count()
	return n - w.l.applied
}

func (w *tree) applyAll() {
	w.advance(func() bool { return w.unapplied() == 0 })
}

// run expects fn to return want at path.
func (w *tree) run(path string, fn treeFunc, want string) {
	w.t.Helper()
	w.finish(w.start(path, fn)).want(want)
}

// handle returns the running activation at path.
func (w *tree) handle(path string) (n seam.Nested) {
	w.t.Helper()
	w.run(path, doNothing, "")
	w.run(path[:len(path)-1], func(_ context.Context, p *probe) (string, error) {
		n = w.child(p, path[len(path)-1:])
		return "", nil
	}, "")
	return n
}

// deleteRoot is an operator's deletion.
func (w *tree) deleteRoot() {
	w.t.Helper()
	done := make(chan *actor.Error, 1)
	go func() { done <- w.h.Delete(context.Background(), fakeShard, treeRoot) }()
	w.advance(func() bool { return len(done) > 0 })
	if err := <-done; err != nil {
		w.t.Fatal(err)
	}
}

// reopen gives the shard a new lease, and loses the unapplied batches.
func (w *tree) reopen() {
	w.l.lose()
	w.wait()
	w.open(w.l.token+1, false)
	w.l.proves.Store(true)
	w.wait()
}

// stored applies all batches, and lists the keys and pages as "path:name".
func (w *tree) stored() string {
	w.t.Helper()
	w.applyAll()
	var all []string
	for key := range w.l.data {
		_, owner, name, ok := shard.ParseNested([]byte(key))
		if !ok && strings.Contains(key, shard.NestedPrefix) {
			w.t.Errorf("the shard-wide key %q names a nested activation", key)
		}
		if !shard.IsObjectKey([]byte(key)) {
			continue
		}
		if page, ok := shard.PageName([]byte(key)); ok {
			name = page
		}
		_, path := shard.SplitNested(string(owner))
		all = append(all, strings.Join(path, "")+":"+string(name))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (w *tree) wantStored(want string) {
	w.t.Helper()
	if got := w.stored(); got != want {
		w.t.Errorf("the shard has %q, want %q", got, want)
	}
}

func doNothing(context.Context, *probe) (string, error) { return "", nil }

func putting(key, value string, opts ...actor.PutOption) treeFunc {
	return func(ctx context.Context, p *probe) (string, error) {
		return "", p.st.Put(ctx, key, value, opts...)
	}
}

func getting(key string) treeFunc {
	return func(ctx context.Context, p *probe) (string, error) {
		value, _, err := actor.Get[string](ctx, p.st, key)
		return value, err
	}
}

// puttingPage writes the page p, which the host caches.
func puttingPage(value string) treeFunc {
	return func(ctx context.Context, p *probe) (string, error) {
		return "", hosting.Pages(p.s).WritePages(ctx,
			[]actor.Entry{{Key: "p", Value: hosting.NewValue([]byte(value))}})
	}
}

func gettingPage(ctx context.Context, p *probe) (string, error) {
	raw, _, err := hosting.Pages(p.s).Page(ctx, "p")
	return string(raw), err
}

func deletingAll(ctx context.Context, p *probe) (string, error) { return "", p.st.DeleteAll(ctx) }

func deletingNested(name string) treeFunc {
	return func(ctx context.Context, p *probe) (string, error) {
		return "", scriptOf(p).DeleteNested(ctx, name)
	}
}

// awaiting goes outside until release is closed, whatever happens to its event.
func awaiting(release chan struct{}) treeFunc {
	return func(ctx context.Context, p *probe) (string, error) {
		return "", p.s.Await(ctx, func(context.Context) error { <-release; return nil })
	}
}

// inOrder returns the last result.
func inOrder(fns ...treeFunc) treeFunc {
	return func(ctx context.Context, p *probe) (result string, err error) {
		for _, fn := range fns {
			if result, err = fn(ctx, p); err != nil {
				break
			}
		}
		return result, err
	}
}
