package objects

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
)

func TestFloodOfGroupsHidesNoOtherError(t *testing.T) {
	now := time.Now()
	group := func(id, worker string, age time.Duration) tail.ErrorGroup {
		return tail.ErrorGroup{ID: id, Worker: worker, Count: 2, First: now.Add(-age),
			Last: now.Add(-age)}
	}
	in := []tail.ErrorGroup{group("old", "shop", 9*time.Hour), group("old", "shop", 5*time.Hour),
		group("other", "blog", time.Minute)}
	for i := range 3 * errorGroups {
		in = append(in, group(fmt.Sprint(i), "shop", 0))
	}
	out := joinGroups(errorList{Groups: in})
	if len(out.Groups) != errorGroups || !out.More {
		t.Fatalf("%d groups, more: %v", len(out.Groups), out.More)
	}
	other, old := out.Groups[errorGroups-2], out.Groups[errorGroups-1]
	if other.ID != "other" || old.Count != 4 || old.Last.Sub(old.First) != 4*time.Hour {
		t.Errorf("the list ends with %+v and %+v", other, old)
	}
}
