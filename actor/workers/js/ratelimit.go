package js

import (
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// allowRate counts a call of a ratelimit binding.
func (s *step) allowRate(a engine.Args) (any, error) {
	period := time.Duration(max(a.Int(4), 1)) * time.Second
	return s.in.iso.rt.rates.Allow(a.Text(0), a.Text(1), uint32(a.Int(2)), uint32(a.Int(3)), period,
		time.Now()), nil
}
