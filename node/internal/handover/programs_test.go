package handover

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/internal/handover/build"
	"github.com/ringfence/ringfence/ring"
)

// Callers may send any number of calls that no program here can run. They must not make the node
// ask the others as often.
func TestProgramsAskOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		p := programs{known: make(map[ring.NodeID]*program)}
		p.ask = func(context.Context, ring.NodeID, string, []byte) ([]byte, error) {
			time.Sleep(10 * time.Millisecond)
			if asked.Add(1) > 1 {
				return nil, errors.New("the question is not known here")
			}
			return msgpack.Marshal(&build.Build{Program: "v1"})
		}
		var wg sync.WaitGroup
		hurried, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		wg.Go(func() { p.of(hurried, 1) })
		synctest.Wait()
		for range 100 {
			wg.Go(func() {
				if b := p.of(t.Context(), 1); b == nil || b.Program != "v1" {
					t.Errorf("the build is %v", b)
				}
			})
		}
		wg.Wait()
		if n := asked.Load(); n != 1 {
			t.Errorf("asked %d times", n)
		}
		time.Sleep(programTime)
		if b := p.of(t.Context(), 1); b != nil {
			t.Errorf("a node that does not say any more has %v", b)
		}
	})
}
