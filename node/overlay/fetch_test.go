//go:build slow

package overlay

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
)

// TestRestartedDatabaseCountsOnce: replaced pages are neither counted nor kept.
func TestRestartedDatabaseCountsOnce(t *testing.T) {
	ten := []actor.Entry{{Key: "k", Value: actor.NewValue(make([]byte, 9))}}
	var o objectCopy
	o.add(&host.Content{Items: ten})
	for range 3 {
		o.add(&host.Content{Pages: ten, NewPages: true})
		o.add(&host.Content{Pages: ten})
	}
	if o.size() != 30 || len(o.parts) != 3 {
		t.Errorf("%d bytes in %d parts, want 30 in 3", o.size(), len(o.parts))
	}
}
