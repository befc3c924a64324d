package node

import (
	"context"
	"errors"
	"net"

	"github.com/ringfence/ringfence/transport/tcp"
)

// listen opens the ports, and checks their advertised addresses. open completes the choice.
func (n *Node) listen() (err error) {
	if n.ln, err = n.cfg.listenAt("--listen", n.cfg.Listen); err != nil {
		return err
	}
	if n.httpLn, err = listenHTTP(n.cfg); err != nil {
		return errors.Join(err, n.ln.Close())
	}
	if n.self.Addr, err = advertised("--advertise-listen", n.cfg.AdvertiseListen,
		n.ln.Addr()); err == nil {
		_, err = advertiseGossip(&n.cfg, n.self.Addr)
	}
	if err != nil {
		return errors.Join(err, n.closeListeners())
	}
	return nil
}

// listenHTTP opens --http; nil if the node serves no HTTP.
func listenHTTP(cfg Config) (net.Listener, error) {
	if cfg.HTTP == "" {
		return nil, nil
	}
	if cfg.wired().Machine != nil {
		return cfg.wired().Machine.Listen(cfg.HTTP)
	}
	return tcp.Listen(context.Background(), "--http", cfg.HTTP)
}

func (n *Node) closeListeners() error {
	if n.httpLn != nil {
		return errors.Join(n.ln.Close(), n.httpLn.Close())
	}
	return n.ln.Close()
}
