package ring

import (
	"strings"
	"testing"
)

func TestWhyImplausible(t *testing.T) {
	members := []Member{{ID: 1, Addr: "a:1"}, {ID: 2, Addr: "b:1"}, {ID: 3, Addr: "c:1"}}
	first := func(c ClusterID, shards int) *Ring {
		r, err := First(c, members, shards, 3)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	r := first(ClusterID{1}, 8)
	for _, c := range []struct {
		next *Ring
		want string
	}{
		{r.After(1), ""},
		{r.After(1 << 20), ""},
		{r.After(^Epoch(0) - 1), "too far ahead"},
		{first(ClusterID{2}, 8).After(1), "to cluster 02"},
		{first(ClusterID{1}, 16).After(1), "16 shards"},
	} {
		got := r.WhyImplausible(c.next)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("epoch %d of cluster %s: %q, want %q", c.next.epoch, c.next.cluster, got,
				c.want)
		}
	}
}
