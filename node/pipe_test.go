package node

import (
	"testing"

	"github.com/ringfence/ringfence/transport/outage"
	"github.com/ringfence/ringfence/transport/tcp"
)

func TestPipeLeadsOnlyToARunningNodeAtItsOwnAddresses(t *testing.T) {
	t.Parallel()
	cfg := quietConfig(t, t.TempDir())
	cfg.AdvertiseListen = freeAddr(t) // as behind NAT
	n := launch(t, cfg)
	waitServing(t, n)
	expect := func(addr string, want bool) {
		t.Helper()
		nc, ok := n.Pipe(addr)
		if ok != want || ok && !tcp.IsPipe(nc) {
			t.Errorf("%s: got %T, %v", addr, nc, ok)
		}
	}

	expect(cfg.AdvertiseListen, true)
	expect(cfg.Listen, true)
	expect(n.GossipAddr(), false)
	n.stop(t)
	expect(cfg.Listen, false)
}

func TestNodeWithASwitchHasNoPipe(t *testing.T) {
	t.Parallel()
	cfg := quietConfig(t, t.TempDir())
	cfg.wired().Switch = new(outage.Switch)
	n := launch(t, cfg)
	waitServing(t, n)
	if _, ok := n.Pipe(n.Addr()); ok {
		t.Error("got a pipe, which the switch cannot cut")
	}
}
