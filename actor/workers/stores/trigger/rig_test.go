package trigger_test

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores/cron"
	"github.com/ringfence/ringfence/actor/workers/stores/queue"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
)

// rig runs a Worker with both classes in virtual time, from Saturday, 1 January 2000.
type rig struct {
	*jstest.World
	t       *testing.T
	process *trigger.Process
	read    int // bytes of the log
}

func runRig(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t}
		r.process = &trigger.Process{Table: r}
		r.World = jstest.NewWith(t, js.Config{Isolates: 1, Memory: 32 << 20}, jstest.NewProgram(""),
			cron.NewClass(r.process), queue.NewClass(r.process))
		r.process.Run = r.Runtime.Event
		test(r)
	})
}

func (r *rig) Refresh(context.Context) error { return nil }

func (r *rig) ListStable() []*program.Program {
	return []*program.Program{r.Source.Program.Load()}
}

// deploy takes the members of the default export. They report with note.
func (r *rig) deploy(handlers string, triggers ...binding.Binding) {
	p := jstest.NewProgram("const note = text => console.log(`<${text}>`)\n" +
		"export default {" + handlers + "}")
	p.External = triggers
	r.Source.Program.Store(p)
	r.call("RingfenceCron/test", binding.ReloadMethod, nil, "null")
	for _, b := range triggers {
		if b.Kind == binding.Consumer {
			r.call("RingfenceQueue/"+b.Target, binding.ReloadMethod, nil, "null")
		}
	}
}

func (r *rig) call(object, method string, arg any, want string) {
	r.t.Helper()
	if got := r.Call(object, method, arg); !strings.Contains(got, want) {
		r.t.Fatalf("%s.%s: got %s, want %s", object, method, got, want)
	}
}

var notePattern = regexp.MustCompile(`msg="?<(.*)>`)

// expect lets time pass, and compares the new notes.
func (r *rig) expect(d time.Duration, want string) {
	r.t.Helper()
	r.Advance(d + 10*time.Millisecond)
	var notes []string
	log := r.Log()
	for _, m := range notePattern.FindAllStringSubmatch(log[r.read:], -1) {
		notes = append(notes, m[1])
	}
	r.read = len(log)
	if strings.Join(notes, " ") != want {
		r.t.Fatalf("got the notes %q, want %q", notes, want)
	}
}

func (r *rig) findStatus(key string) trigger.Status {
	for _, s := range r.process.ListStatus() {
		if s.Key == key {
			return s
		}
	}
	return trigger.Status{Queue: new(trigger.QueueStatus)}
}
