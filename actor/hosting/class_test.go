package hosting

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
)

// The web port opens a class for each request, and a script a value for each key.
func TestOpeningAllocatesNothing(t *testing.T) {
	class, raw := actor.Define("Taker", newTaker, actor.Internal()), []byte{1}
	allocations := testing.AllocsPerRun(100, func() {
		if !ClassOf(class).Internal("Take") || len(SharedBytes(NewValue(raw))) != 1 {
			t.Error("the class or the value has changed")
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations, want none", allocations)
	}
}

func TestAsInternalLeavesTheOriginalOpen(t *testing.T) {
	open := ClassOf(actor.Define("Taker", newTaker))
	if closed := ClassOf(open.AsInternal()); !closed.Internal("") || open.Internal("Take") {
		t.Errorf("the copy is internal: %v, the original: %v", closed.Internal(""),
			open.Internal("Take"))
	}
}
