package wrangler

import "testing"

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
