package pods

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// AskPeers greets the node at every address of each HOST:PORT. The error is about those that have
// not answered; the view counts the others. security may be nil.
func AskPeers(ctx context.Context, peers []string, security tcp.Security) (v View, _ error) {
	addrs, unresolved := resolvePeers(ctx, peers)
	answers, errs := make([]tcp.Peer, len(addrs)), make([]error, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() { answers[i], errs[i] = Greet(ctx, addr, security) })
	}
	wg.Wait()
	empty := map[ring.NodeID]bool{} // a node may have several addresses
	for _, p := range answers {
		if !p.Cluster.IsZero() {
			v.Members++
		} else if p.Node != 0 {
			empty[p.Node] = true
		}
	}
	v.Empty = len(empty)
	return v, errors.Join(append(errs, unresolved)...)
}

// Greet returns what the node at an address says of itself, even if it has no cluster yet.
func Greet(ctx context.Context, addr string, security tcp.Security) (tcp.Peer, error) {
	c, err := tcp.Dial(ctx, addr, transport.Hello{Purpose: transport.PurposeCalls},
		tcp.DialOptions{Handler: discard{}, Security: security})
	if err != nil {
		return tcp.Peer{}, err
	}
	defer c.Close()
	return c.Peer(), nil
}

func resolvePeers(ctx context.Context, peers []string) (addrs []string, failed error) {
	for _, peer := range peers {
		var ips []string
		host, port, err := net.SplitHostPort(peer)
		if err == nil {
			ips, err = net.DefaultResolver.LookupHost(ctx, host)
		}
		failed = errors.Join(failed, err)
		for _, ip := range ips {
			addrs = append(addrs, net.JoinHostPort(ip, port))
		}
	}
	return addrs, failed
}

type discard struct{}

func (discard) Frame(*tcp.Conn, transport.Header, []byte) {}
func (discard) Closed(*tcp.Conn, error)                   {}
