package wrangler

import (
	"testing"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestDeployWarnsOnlyIfObservabilityAsksForMore(t *testing.T) {
	for setting, want := range map[string]int{
		`{"enabled": true}`: 1,
		`{"logs": {"enabled": true}, "traces": {"enabled": true}}`: 2,
		`{"enabled": true, "logs": {"enabled": false}}`:            0,
		`{"enabled": false, "head_sampling_rate": 1}`:              0,
		`"odd"`: 0,
	} {
		enter(t, files{"wrangler.jsonc": config(`"observability": ` + setting)})
		if p, _ := build(t, Options{Deploys: true}); len(p.Warnings) != want {
			t.Errorf("%s: got %q", setting, p.Warnings)
		}
	}
}

func TestOnlyTheFirstDeploymentWarnsOfObservability(t *testing.T) {
	enter(t, files{"wrangler.jsonc": config(`"observability": {"enabled": true}`)})
	for deployed, want := range map[string]int{"other": 1, "app": 0} {
		table := &plan.Table{Workers: map[string]*plan.Worker{deployed: {}}}
		if p, _ := build(t, Options{Deploys: true, Deployed: table}); len(p.Warnings) != want {
			t.Errorf("beside %s: got %q", deployed, p.Warnings)
		}
	}
}
