package pods

import "testing"

func TestOnlyTheFirstPodRestoresAndOnlyAmongEmptyPeers(t *testing.T) {
	for _, c := range []struct {
		pod      string
		founders int
		view     View
		want     Step
	}{
		{"shop-2-0", 3, View{Empty: 2}, Restore},
		{"shop-0", 1, View{}, Restore},
		{"shop-0", 3, View{}, Wait},
		{"shop-0", 3, View{Empty: 1}, Wait},
		{"shop-0", 3, View{Members: 1, Empty: 2}, Join},
		{"shop-1", 3, View{}, Join},
		{"shop-2", 3, View{Empty: 2}, Join},
		{"shop-3", 3, View{Empty: 2}, Wait},
		{"shop-10", 3, View{Empty: 2}, Wait},
		{"shop-10", 3, View{Members: 1}, Join},
	} {
		n, ok := ParseOrdinal(c.pod)
		if got := ChooseStep(n, c.founders, c.view); !ok || got != c.want {
			t.Errorf("%+v: got step %d", c, got)
		}
	}
}
