package web

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/transport/peercred"
	"github.com/ringfence/ringfence/transport/web/drain"
)

// Limits of the port. They bound the resources that untrusted clients can hold, not the work of the
// application.
const (
	maxConns    = 8192
	headerBytes = 64 << 10
	headerTime  = 10 * time.Second // until a request's header is complete
	idleTime    = 2 * time.Minute
	writeTime   = 30 * time.Second // for each piece of a response
)

// Serve serves h on ln until ctx ends. Requests in progress then have the grace period to finish.
// Serve closes ln. If secure is nil, it serves plain HTTP. It serves HTTP/2 if secure offers "h2".
func Serve(ctx context.Context, ln net.Listener, secure *tls.Config, h http.Handler,
	grace time.Duration, log *slog.Logger) error {
	return serve(ctx, ln, secure, h, grace, log, limits{maxConns, headerTime, writeTime})
}

type limits struct {
	conns         int
	header, write time.Duration
}

func serve(ctx context.Context, ln net.Listener, secure *tls.Config, h http.Handler,
	grace time.Duration, log *slog.Logger, lim limits) error {
	srv := &http.Server{
		Handler: note(h),
		// Debug level keeps untrusted clients from filling the log.
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ReadHeaderTimeout: lim.header,
		IdleTimeout:       idleTime,
		MaxHeaderBytes:    headerBytes - 4<<10, // net/http adds 4 KiB
		ConnState:         watch,
		HTTP2: &http.HTTP2Config{MaxConcurrentStreams: maxStreams, MaxReadFrameSize: maxFrame,
			MaxReceiveBufferPerStream: streamWindow, MaxReceiveBufferPerConnection: connWindow},
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(peercred.ConnContext(ctx, c), connKey{}, below(c))
		},
	}
	from := &listener{Listener: ln, limits: lim, secure: secure != nil, open: map[*conn]struct{}{},
		streams: map[*stream]struct{}{}}
	stopped := make(chan error, 1)
	shutDown := func() {
		grace := drain.LimitGrace(ctx, grace)
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
		defer cancel()
		err := srv.Shutdown(ending)
		if err != nil {
			err = errors.Join(fmt.Errorf("%w after %v", drain.ErrUnfinished, grace),
				srv.Close())
		}
		if err == nil { // no request is left that could open another WebSocket
			from.sockets.wait(ending)
		}
		stopped <- err
	}
	stop := context.AfterFunc(ctx, shutDown)
	addr := ln.Addr()
	ln = from
	if secure != nil {
		ln = tls.NewListener(from, secure)
		sweeping, stop := context.WithCancel(context.WithoutCancel(ctx))
		defer stop()
		go from.sweepStreams(sweeping)
	}
	err := srv.Serve(ln)
	if !stop() {
		return <-stopped
	}
	shutDown() // the listener has failed, but net/http would go on serving its connections
	return errors.Join(fmt.Errorf("web port %s: %w", addr, err), <-stopped)
}

// sessions counts WebSockets until their objects have been told that they are closed.
type sessions struct {
	sync.WaitGroup
	ended atomic.Int64
}

// untoldTime is how long wait tolerates no progress. After that the cluster is probably down. A
// live owner notices the missing gateway by itself after 3 s.
const untoldTime = 2 * time.Second

// wait returns when all sessions have ended, when none has ended for untoldTime, or when ctx ends.
func (s *sessions) wait(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Wait()
	}()
	tick := time.NewTicker(untoldTime)
	defer tick.Stop()
	for before := s.ended.Load(); ; {
		select {
		case <-done:
			return
		case <-ctx.Done():
			return
		case <-tick.C:
			now := s.ended.Load()
			if now == before {
				return
			}
			before = now
		}
	}
}
