package wrangler

import (
	"encoding/json"
	"math"
	"time"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// readStrategy reads code_update_strategy. A value that Wrangler refuses only gives a warning,
// and leaves the default.
func (p *Project) readStrategy(v *value) {
	if v == nil {
		return
	}
	reject := func(at *value, want string) {
		p.warn(at, "%s must be %s; until then, it is ignored", at.path, want)
	}
	if _, ok := v.is.(table); !ok || v.get("mode") == nil {
		reject(v, `an object with the key "mode"`)
		return
	}
	p.only(v, "mode", "max_delay")
	delay, valid := readDelay(v.get("max_delay"))
	switch mode := v.get("mode"); {
	case mode.is != "immediate" && mode.is != "deferred":
		reject(mode, `"immediate" or "deferred"`)
	case !valid:
		reject(v.get("max_delay"), "a number of seconds from 0 to 86400, with at most 3 decimals")
	case mode.is == "deferred":
		p.upload.MaxDelay, p.upload.HasStrategy = delay, true
	default:
		p.upload.HasStrategy = true
	}
}

func readDelay(v *value) (_ time.Duration, valid bool) {
	if v == nil {
		return plan.DefaultDelay, true
	}
	number, _ := v.is.(json.Number)
	seconds, err := number.Float64()
	ms := math.Round(seconds * 1000)
	return time.Duration(ms) * time.Millisecond, err == nil && seconds >= 0 &&
		seconds <= plan.MaxDelay.Seconds() && math.Abs(seconds*1000-ms) <= 1e-6 &&
		(ms > 0 || seconds == 0)
}
