package wranglerapi

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestSessionsAreBounded(t *testing.T) {
	now := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	key := func(worker string, age time.Duration) string {
		return fmt.Sprintf("%s%s.%s/%[3]s/1/0", sessionPrefix, now.Add(-age).Format(sessionStamp),
			worker)
	}
	kept := []string{key("a", 1e9), key("a", 2e9), key("a", 3e9), key("b", 1e9), key("b", 9e9),
		key("c", 30*sessionTime)}
	gone := []string{key("a", 4e9), key("b", 2*sessionTime), key("d", 2*sessionMemory)}
	own, drop, isFull := choosePages(slices.Sorted(slices.Values(append(gone, kept...))), "a", now)
	if !slices.Equal(own, kept[:3]) || !slices.Equal(drop, gone) || isFull {
		t.Errorf("got %q, %q, %v", own, drop, isFull)
	}
	// Other Workers' sessions make room only when they have ended.
	for age, wantFull := range map[time.Duration]bool{time.Minute: true, 2 * sessionTime: false} {
		var keys []string
		for i := range maxPages {
			keys = append(keys, key(fmt.Sprint(i), age))
		}
		slices.Sort(keys)
		if _, drop, isFull := choosePages(keys, "a", now); isFull != wantFull ||
			(len(drop) == 0) != wantFull {
			t.Errorf("after %v: %d pages go, and isFull is %v", age, len(drop), isFull)
		}
	}
}
