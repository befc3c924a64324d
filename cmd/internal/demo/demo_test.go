//go:build slow

package demo

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// TestClaimFails checks that a claim that does not hold is printed as such and ends the
// demonstration.
func TestClaimFails(t *testing.T) {
	var b strings.Builder
	c := &claims{w: &b, began: time.Now()}
	if err := c.check(2, "it holds", nil, "seen %d", 1); err != nil || c.held != 1 {
		t.Fatal(err)
	}
	if err := c.check(3, "it does not", syscall.EIO, "seen"); !errors.Is(err, syscall.EIO) ||
		c.held != 1 {
		t.Fatal(err)
	}
	if s := b.String(); !strings.Contains(s, "ok") || !strings.Contains(s, "FAILED") ||
		!strings.Contains(s, syscall.EIO.Error()) {
		t.Fatal(s)
	}
}

// TestLoadWatch checks that a success counts for a watch only if its call began after the watch
// did.
func TestLoadWatch(t *testing.T) {
	l := &callers{}
	before := time.Now()
	w := l.watch([]int{1, 2})
	l.note(1, before.Add(-time.Second), nil)
	l.note(2, time.Now(), nil)
	l.note(1, time.Now(), actor.ErrMoved)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := l.await(ctx, w); err == nil {
		t.Fatal("counter 1 has not answered since")
	}
	l.note(1, time.Now(), nil)
	if err := l.await(t.Context(), w); err != nil {
		t.Fatal(err)
	}
	if l.acked[1] != 2 || l.acked[2] != 1 || l.unknown[1] != 1 || l.failed != 1 {
		t.Errorf("%v %v %d", l.acked[:3], l.unknown[:3], l.failed)
	}
}
