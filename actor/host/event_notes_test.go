package host

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
)

func TestLoggedErrorsAreKeptOnceWithOrWithoutATail(t *testing.T) {
	for _, watched := range []bool{false, true} {
		inWorld(t, Options{}, func(t *testing.T, w *world) {
			w.auto()
			if watched {
				if _, err := w.h.Tail().Read(t.Context(), &tail.Question{Reader: "a"}); err != nil {
					t.Fatal(err)
				}
			}
			var late func()
			w.does("log", func(ctx context.Context, p *probe) (string, error) {
				log := p.s.Logger()
				log.Warn("a warning")
				log.Error("no stock", "item", 7)
				late = func() { log.Log(ctx, slog.LevelError, "after the end") }
				return "", nil
			})
			w.send("a", "Do", "log")
			w.wait()
			late()
			var got []string
			for _, g := range w.h.Tail().ListErrors(tail.Filter{}, time.Time{}) {
				r := g.Latest
				got = append(got, fmt.Sprint(g.Count, " ", r.Key, " ", r.Kind, " ", r.Outcome, " ",
					g.Message, " ", r.Logs[len(r.Logs)-1].Attrs))
			}
			want := []string{"1 a call ok no stock map[item:7]", "1 a task ok after the end map[]"}
			slices.Sort(got)
			if !slices.Equal(got, want) {
				t.Errorf("watched: %v; got %q", watched, got)
			}
		})
	}
}
