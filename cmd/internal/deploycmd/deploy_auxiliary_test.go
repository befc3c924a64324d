//go:build slow

package deploycmd

import (
	"errors"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
)

// parseParts reads Workers such as "a:bC": a binds the service b, and a class of c.
func parseParts(text string) (parts []*part) {
	for word := range strings.FieldsSeq(text) {
		name, targets, _ := strings.Cut(word, ":")
		u := &deploy.Upload{Worker: name}
		for _, r := range targets {
			b := binding.Binding{Kind: binding.Service, Target: strings.ToLower(string(r))}
			if r < 'a' {
				b.Kind = binding.Object
			}
			u.External = append(u.External, b)
		}
		parts = append(parts, &part{Built: &hook.Built{Upload: u}})
	}
	return parts
}

func TestWorkersAreDeployedAfterThoseThatTheyBind(t *testing.T) {
	for given, want := range map[string]string{"a b c": "abc", "a:b b:c c": "cba",
		"a:C b c:b": "bca", "a:ax b": "ab", "a:B b:a": "ba", "a:B b:A c:a": "abc"} {
		if got := strings.Join(listNames(orderParts(parseParts(given))), ""); got != want {
			t.Errorf("%s: got %s, want %s", given, got, want)
		}
	}
}

func TestAWorkflowIsDeployedBeforeItsBindings(t *testing.T) {
	parts := parseParts("a b")
	parts[0].Upload.External = []binding.Binding{{Kind: binding.Workflow, Target: "job",
		Props: `{"script_name":"b"}`}}
	if got := strings.Join(listNames(orderParts(parts)), ""); got != "ba" {
		t.Errorf("got %s", got)
	}
}

func TestFailureHalfWayNamesWhatIsLive(t *testing.T) {
	parts := parseParts("a b c")
	err := explainHalfWay(deploy.ErrInDoubt, parts, 2)
	if !errors.Is(err, deploy.ErrInDoubt) || !strings.Contains(err.Error(), "of a, b is live") {
		t.Error(err)
	}
	if err := explainHalfWay(deploy.ErrInDoubt, parts, 0); strings.Contains(err.Error(), "live") {
		t.Error(err)
	}
}
