package sim

import (
	"testing"
	"time"
)

func TestWorkUnderTinyLimits(t *testing.T) {
	cfg := Config{Seed: 1, Virtual: 30 * time.Second, Profile: workLimits}
	if res := run(t, cfg); res.Violation != nil {
		report(t, cfg, res)
	}
}
