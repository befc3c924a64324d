//go:build linux

package drill

import (
	"testing"
	"time"
)

func TestASlotMustNotKeepAnOverwrittenValue(t *testing.T) {
	writes := []write{
		{key: "old", slot: "s", began: time.Unix(1, 0), at: time.Unix(2, 0)},
		{key: "slow", slot: "s", began: time.Unix(3, 0), at: time.Unix(6, 0)},
		{key: "quick", slot: "s", began: time.Unix(4, 0), at: time.Unix(5, 0)},
		{key: "without a slot", began: time.Unix(7, 0), at: time.Unix(8, 0)},
	}
	for value, isRight := range map[string]bool{
		"old": false, "slow": true, "quick": true, "unacknowledged": true,
	} {
		if err := checkSlots(writes, map[string]string{"s": value}); (err == nil) != isRight {
			t.Errorf("with the value %q: %v", value, err)
		}
	}
	if checkSlots(writes, nil) == nil {
		t.Error("a missing slot passes")
	}
}
