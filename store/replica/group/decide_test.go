package group

import "testing"

func TestOwnersDeathIsRememberedUntilSomethingIsWritten(t *testing.T) {
	c := led(t)
	c.cut[1] = true
	c.tick(60)
	g := c.g[2]
	if g.lead == nil {
		g = c.g[3]
	}
	acquireAgain := func() (orphaned bool) {
		old, _ := g.LeaseUntil()
		g.endToken("the test ends it")
		c.tick(10)
		if token, _ := g.LeaseUntil(); token <= old {
			t.Fatalf("token %d follows %d", token, old)
		}
		return g.lead.orphaned
	}
	if !acquireAgain() {
		t.Error("an unused token hides the death")
	}
	token, _ := g.LeaseUntil()
	if err := g.Commit(token, put("k", "v")); err != nil {
		t.Fatal(err)
	}
	c.pump()
	if acquireAgain() {
		t.Error("the death counts again after a write")
	}
}
