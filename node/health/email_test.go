package health

import (
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestNodesMustAgreeOnEmail(t *testing.T) {
	var none ops.WorkersEmail
	receives := ops.WorkersEmail{Domains: "a.test"}
	sends := ops.WorkersEmail{Domains: "a.test", HasRelay: true}
	for pair, want := range map[[2]ops.WorkersEmail]int{
		{none, none}: 0, {sends, sends}: 0, {receives, none}: 0,
		{sends, none}: 1, {sends, receives}: 1, {receives, {Domains: "b.test"}}: 1,
	} {
		var f Facts
		for i, node := range []string{"a", "b"} {
			own := ops.Checkup{Workers: &ops.WorkersStatus{Email: pair[i]}}
			f.Checkups = append(f.Checkups, Checkup{Node: node, Checkup: own})
		}
		if got := findUnequalEmailFlags(&f); len(got) != want {
			t.Errorf("%+v: got %v", pair, got)
		}
	}
}
