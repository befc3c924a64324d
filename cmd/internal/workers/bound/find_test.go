package bound

import (
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

func TestExportersOfClassesComeFirst(t *testing.T) {
	bindings := map[string][]binding.Binding{
		"front": {{Kind: binding.Service, Target: "back"}, {Kind: binding.Object, Target: "a"}},
		"back":  {{Kind: binding.Object, Target: "front"}, {Kind: binding.Service, Target: "back"}},
		"a":     {{Kind: binding.Object, Target: "b"}},
		"b":     {{Kind: binding.Object, Target: "a"}, {Kind: "store", Target: "no Worker"}},
		"other": {{Kind: binding.Service, Target: "front"}},
	}
	got := ListWorkers([]string{"front"}, func(w string) []binding.Binding { return bindings[w] })
	if want := []string{"b", "a", "front", "back"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
