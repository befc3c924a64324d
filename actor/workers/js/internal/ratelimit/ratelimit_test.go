package ratelimit

import (
	"strconv"
	"testing"
	"time"
)

func TestAFloodOfKeysLiftsNoLimit(t *testing.T) {
	var c Counters
	now := time.Unix(600, 0)
	count := func(key string) (allowed int) {
		for range 20 {
			if c.Allow("1001", key, 1, 10, time.Minute, now) {
				allowed++
			}
		}
		return allowed
	}
	if n := count("early"); n != 10 {
		t.Errorf("allowed %d, want 10", n)
	}
	for i := range 3 * maxKeys {
		c.Allow("1001", strconv.Itoa(i), 1, 10, time.Minute, now)
	}
	if early, late := count("early"), count("late"); early != 0 || late > 10 || late == 0 ||
		len(c.windows[time.Minute].counts) != maxKeys {
		t.Errorf("allowed %d and %d, with %d keys", early, late, len(c.windows[time.Minute].counts))
	}
	now = now.Add(time.Minute)
	if count("late") != 10 || c.windows[time.Minute].shared != nil {
		t.Error("the next minute does not begin afresh")
	}
}
