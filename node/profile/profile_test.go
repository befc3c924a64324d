package profile

import (
	"context"
	"errors"
	"io"
	"runtime/pprof"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"
)

func take(ctx context.Context, d time.Duration) error {
	body, err := msgpack.Marshal(Query{d})
	if err == nil {
		_, err = Handler(1)(ctx, body)
	}
	return err
}

func TestDurationIsBounded(t *testing.T) {
	for _, d := range []time.Duration{-1, 0, MaxDuration + 1} {
		if take(t.Context(), d) == nil {
			t.Errorf("%v is accepted", d)
		}
	}
}

func TestRefusalLeavesTheOtherProfileRunning(t *testing.T) {
	if err := pprof.StartCPUProfile(io.Discard); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if take(t.Context(), time.Millisecond) == nil {
			t.Error("a second profile is accepted")
		}
	}

	pprof.StopCPUProfile()
	if err := take(t.Context(), time.Millisecond); err != nil {
		t.Error(err)
	}
}

func TestCanceledRequestEndsItsProfile(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := take(ctx, MaxDuration); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}

	if err := take(t.Context(), time.Millisecond); err != nil {
		t.Error(err)
	}
}
