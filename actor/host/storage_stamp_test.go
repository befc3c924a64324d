package host

import (
	"sync/atomic"
	"testing"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/store/shard"
)

func TestStampsWaitUntilAllMembersAreUpgraded(t *testing.T) {
	var upgraded atomic.Bool
	inWorld(t, Options{IsUpgraded: upgraded.Load}, func(t *testing.T, w *world) {
		w.auto()
		write := func() (stamp string) {
			w.send("k", "Add", int64(1), func(c *Call) { c.Object.Class = "Room" })
			w.wait()

			w.l.mu.Lock()
			defer w.l.mu.Unlock()
			return string(w.l.data[string(shard.WriterKey("Room", "k"))])
		}

		if got := write(); got != "" {
			t.Errorf("a mixed-version cluster has the stamp %q", got)
		}
		upgraded.Store(true)
		if got := write(); got != "v1" {
			t.Errorf("the running activation has stamped %q, want v1", got)
		}
	}, func(o *hosting.ClassOptions) {
		o.Family = &family.Family{Serves: func(class string) bool { return class == "Room" },
			Quiet: func(string) bool { return false }, Version: func(any) string { return "v1" }}
	})
}
