package host

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

type theater struct{}

func (theater) Book(string, context.Context) error   { return nil }
func (theater) Cancel(context.Context, string) error { return nil }
func (theater) Price(string) int                     { return 0 }

func TestOnlyAMisplacedContextLogsAWarning(t *testing.T) {
	class := actor.Define("Theater",
		func(context.Context, *actor.State) (theater, error) { return theater{}, nil })
	var log strings.Builder
	h, err := New([]actor.Class{class}, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Close(t.Context()); err != nil {
		t.Fatal(err)
	}

	got := log.String()
	if strings.Count(got, "WARN") != 1 || !strings.Contains(got, "class=Theater method=Book") {
		t.Errorf("the log is %q, want one warning about Book", got)
	}
}
