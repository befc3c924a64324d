package js_test

import (
	"context"
	"log/slog"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

func TestCronRunIsTracedUnderItsExpression(t *testing.T) {
	var path string
	trace := func(e js.ServiceEvent) (*slog.Logger, func(context.Context, int, error)) {
		path = e.Path
		return slog.New(slog.DiscardHandler), func(context.Context, int, error) {}
	}
	p := jstest.NewProgram(`export default { scheduled() {} }`)
	e := &program.Event{Handler: program.Scheduled, Name: "* * * * *"}
	out, err := jstest.NewWith(t, js.Config{Trace: trace}, p).Runtime.Event(t.Context(), p, e)
	if err != nil || out.Failure != nil || path != e.Name {
		t.Errorf("got the path %q (%v, %v), want %q", path, err, out.Failure, e.Name)
	}
}
