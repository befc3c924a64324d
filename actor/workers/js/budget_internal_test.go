package js

import (
	"context"
	"log/slog"
	"runtime"
	"strconv"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func newSmallBudget() *budget.Budget { return budget.New(16<<20, slog.New(slog.DiscardHandler)) }

type largeFiles struct{ program.Source }

func (largeFiles) File(context.Context, string) ([]byte, error) { return make([]byte, 1<<20), nil }

func TestAssetsAreChargedWhileReadersKeepThem(t *testing.T) {
	slowtest.Only(t)
	cache := newAssetReader(largeFiles{}, newSmallBudget()).cache
	var kept [][]byte
	for i := range 9 {
		content, err := cache.Get(t.Context(), strconv.Itoa(i))
		kept = append(kept, content)
		if (err == budget.ErrFull) != (i == 8) {
			t.Fatalf("file %d: %v", i, err)
		}
	}
	runtime.KeepAlive(kept)
	for i := range 20 {
		if _, err := cache.Get(t.Context(), strconv.Itoa(i)); err != nil {
			t.Fatalf("file %d, without readers: %v", i, err)
		}
	}
}

func TestBacklogWithoutRoomClosesItsSocket(t *testing.T) {
	b := newSmallBudget()
	q, m := actions{account: b.Account(budget.Sockets)}, &message{data: make([]byte, 1<<20)}
	for range 20 {
		q.push(m.action())
	}
	if n := len(q.list); n != 9 || q.list[n-1].Code != codeLater {
		t.Errorf("%d actions wait, the last with code %d", n, q.list[n-1].Code)
	}
	for q.pop() != nil {
	}
	if n := b.Usage().Bytes["sockets"]; n != 0 {
		t.Errorf("the empty queue holds %d bytes", n)
	}
}
