//go:build slow

package workerstest

import "testing"

func TestTailWarnsOnlyOfUnknownNames(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, failsEverywhere)
	c := startCluster(t, dir, 1, false, "slow")
	c.pastErrors("shop").says("no Worker or class named shop\n")

	c.does("deploy")
	c.pastErrors("shop", "shop/path", "Counter/a", "RingfenceD1", "Workflow_pay").lacks("warning")
	c.pastErrors("shpo", "counter/a").says(`shpo; did you mean shop\?`, `did you mean Counter\?`)
	if out := c.pastErrors("shpo", "--json").out; out != "" {
		t.Errorf("the output is %q", out)
	}

	live := start(t, dir, append([]string{"tail", "shpo"}, c.flags...)...)
	live.find("did you mean shop")
	live.find("following")
}
