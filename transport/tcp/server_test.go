package tcp

import (
	"context"
	"log/slog"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// lingering is a listener whose Close ends Accept at once, and frees the address a little later.
type lingering struct {
	net.Listener
	closing chan struct{}
	free    atomic.Bool
}

func (l *lingering) Accept() (net.Conn, error) {
	<-l.closing
	return nil, net.ErrClosed
}

func (l *lingering) Close() error {
	close(l.closing)
	for range 100 {
		runtime.Gosched()
	}
	l.free.Store(true)
	return nil
}

func TestAddressIsFreeWhenServeReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for i := range 100 {
			ln := &lingering{closing: make(chan struct{})}
			life := time.Duration(i%2) * time.Second // it ends before Serve, or during Accept
			ctx, cancel := context.WithTimeout(t.Context(), life)
			err := NewServer(ServerConfig{Logger: slog.New(slog.DiscardHandler)}).Serve(ctx, ln)
			cancel()
			if free := ln.free.Load(); err != nil || !free {
				t.Fatalf("Serve returns %v after %v; the address is free: %v", err, life, free)
			}
		}
	})
}
