package multihome

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

var (
	shared   = netip.MustParseAddr("172.18.0.2")
	own      = netip.MustParseAddr("192.168.16.2")
	networks = Networks{netip.PrefixFrom(shared, 16), netip.PrefixFrom(own, 20)}
)

func self(ip netip.Addr) route { return route{from: ip, to: netip.AddrPortFrom(ip, 1)} }
func peer(ip netip.Addr) route { return route{from: ip, to: netip.AddrPortFrom(ip.Next(), 1)} }

func TestTheAddressThatReachesMostSeedsWins(t *testing.T) {
	answering := peer(own)
	answering.answers = true
	for name, c := range map[string]struct {
		seeds [][]route
		want  netip.Addr
	}{
		"nothing resolves": {[][]route{nil}, shared},
		"only itself":      {[][]route{{self(own)}}, own},
		"itself elsewhere": {[][]route{{self(shared)}, {peer(own)}}, own},
		"strangers":        {[][]route{{peer(shared), peer(shared)}, {peer(own)}, {peer(own)}}, own},
		"both work":        {[][]route{{peer(own), peer(shared)}}, shared},
		"one is blocked":   {[][]route{{peer(shared), answering}}, own},
	} {
		if got := networks.best(c.seeds, shared); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestNamesAreAwaitedForALimitedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, delay := range []time.Duration{0, 40 * time.Second, time.Hour} {
			began := time.Now()
			seeds := []string{"a", "b"}
			_, inVain := networks.awaitRoutes(seeds, time.Minute, nil, func(s string) []route {
				switch {
				case s == "a":
					return []route{self(shared)}
				case time.Since(began) < delay:
					return nil
				}
				return []route{peer(own)}
			})
			took := time.Since(began)
			if took != min(delay, time.Minute) || inVain != (delay > time.Minute) {
				t.Errorf("a delay of %v: took %v, in vain: %v", delay, took, inVain)
			}
		}
	})
}

func TestAStopEndsTheWaitForNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		stop := make(chan struct{})
		time.AfterFunc(time.Second, func() { close(stop) })

		networks.awaitRoutes([]string{"a"}, time.Minute, stop, func(string) []route { return nil })
		if took := time.Since(began); took != time.Second {
			t.Errorf("took %v", took)
		}
	})
}

func TestAMemberStaysOnItsNetwork(t *testing.T) {
	for _, last := range []netip.Addr{own, own.Next()} {
		if got, _ := networks.Nearest(last); got != own {
			t.Errorf("after %v: got %v", last, got)
		}
	}
	if got, ok := networks.Nearest(netip.MustParseAddr("10.0.0.1")); ok {
		t.Errorf("after a network that is gone: got %v", got)
	}
}
