package wrangler

import (
	"encoding/json"
	"math"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

func (p *Project) readRateLimits(v *value, names bindingNames) {
	for _, b := range v.list() {
		p.readRateLimit(b, names)
	}
}

// readRateLimit also reads the older form, an entry of unsafe.bindings with the type ratelimit.
func (p *Project) readRateLimit(v *value, names bindingNames) {
	p.only(v, "name", "type", "namespace_id", "simple")
	name, id, simple := names.add(v, v.need("name")), v.get("namespace_id"), v.get("simple")
	if id == nil || simple.get("limit") == nil || simple.get("period") == nil {
		v.fail("%s needs namespace_id, simple.limit and simple.period", v.path)
		return
	}
	p.only(simple, "limit", "period")
	namespace, isNumber := id.is.(json.Number)
	if !isNumber {
		namespace = json.Number(id.text())
	}
	limit, err := as[json.Number](simple.get("limit"), "a number").Int64()
	if err != nil || limit < 0 || limit > math.MaxInt32 {
		simple.get("limit").fail("%s.limit must be a whole number of calls", simple.path)
	}
	period, _ := as[json.Number](simple.get("period"), "a number").Int64()
	if period != 10 && period != 60 {
		simple.get("period").fail("%s.period must be 10 or 60 seconds", simple.path)
	}
	p.bindLocal(binding.RateLimit, name,
		map[string]any{"namespace": string(namespace), "limit": limit, "period": period})
}
