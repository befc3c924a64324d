package node

import (
	"strings"
	"testing"
	"time"
)

// TestSeedsOfTwoClusters: a new node whose --join names members of two clusters joins neither.
func TestSeedsOfTwoClusters(t *testing.T) {
	t.Parallel()
	a, b := launch(t, quietConfig(t, t.TempDir())), launch(t, quietConfig(t, t.TempDir()))
	waitServing(t, a, b)
	cfg := quietConfig(t, t.TempDir())
	cfg.Join = []string{a.GossipAddr(), b.GossipAddr()}
	c := launch(t, cfg)
	select {
	case err := <-c.done:
		c.done = nil
		if err == nil || !strings.Contains(err.Error(), a.known.Cluster().String()) ||
			!strings.Contains(err.Error(), b.known.Cluster().String()) {
			t.Errorf("the error does not name both clusters: %v", err)
		}
	case <-c.Serving():
		t.Errorf("the node joined cluster %s, though its seeds name another one too",
			c.known.Cluster())
	case <-time.After(30 * time.Second):
		t.Error("the node goes on waiting")
	}
}
