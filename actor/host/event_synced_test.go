package host

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// The method may be gone, or have another name, so that no later run ends its mark.
func TestMarkOfASyncEndsByItself(t *testing.T) {
	inAlarms(t, Options{MaxEventBytes: 1 << 20}, func(w *alarmTest) {
		w.handle(func(ctx context.Context, p *probe, _ actor.AlarmInfo) (err error) {
			for i := 0; i <= 2*actor.MaxBatchKeys && err == nil; i++ {
				err = p.s.Storage().Put(ctx, fmt.Sprint(i), 1)
			}
			return err
		})
		w.set("big", time.Now())
		time.Sleep(24 * time.Hour)
		w.ownerDies()
		if all := w.h.SyncedMethods(); len(all) != 1 || all[0].Method != "Alarm" {
			t.Errorf("after a day: %v", all)
		}
		time.Sleep(time.Hour + time.Second)
		if all := w.h.SyncedMethods(); len(all) != 0 {
			t.Errorf("after 25 hours: %v", all)
		}
	})
}
