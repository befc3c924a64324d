package client

import (
	"testing"
	"time"
)

func TestOperatorsRequestsGetPastAFrozenNode(t *testing.T) {
	bubble(t, 3, func(t *testing.T, f *fakeCluster, c *Client) {
		f.nodes[1].setDeaf(true)
		addr := f.nodes[1].addr
		ask := func() {
			_, err := c.askPatiently(t.Context(), &addr, "ring", func() []byte { return nil })
			if err != nil || addr == f.nodes[1].addr {
				t.Fatalf("answered by %s: %v", addr, err)
			}
		}
		within(t, "the first request", 4*time.Second, ask)
		for range 10 {
			within(t, "a later request", time.Millisecond, ask)
		}
	})
}
