package binding

import "testing"

func TestOnlyChangedAndRemovedBindingsLeaveTheirStores(t *testing.T) {
	kv := func(name, key string) Binding { return Binding{Kind: KV, Name: name, Target: key} }
	before := []Binding{kv("A", "a"), kv("B", "b"), {Kind: Cron, Target: "* * * * *"},
		{Kind: Service, Name: "S", Target: "s"}}
	for want, after := range map[string][]Binding{
		"":   {kv("RENAMED", "a"), kv("B", "b")},
		"A":  {kv("A", "other"), kv("B", "b")},
		"B":  {kv("A", "a")},
		"AB": {kv("A", "b"), kv("B", "a")},
	} {
		got := ""
		for _, b := range ListLeaving(before, after) {
			got += b.Name
		}
		if got != want {
			t.Errorf("%v: got %q, want %q", after, got, want)
		}
	}
}
