package gossip

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// Gate stands between gossip and the network, so that tests and demonstrations can cut off a node.
// Its methods are called from many goroutines.
type Gate interface {
	Open() bool                // whether packets pass; if not, they are dropped
	Conn(nc net.Conn) net.Conn // returns a stream that obeys the gate
}

// open is the Gate that lets everything pass.
type open struct{}

func (open) Open() bool                { return true }
func (open) Conn(nc net.Conn) net.Conn { return nc }

// Guard decides with whom a node gossips in plain text. It is called from many goroutines.
type Guard interface {
	CheckAccepted(net.Conn) error
	CheckDialed(net.Conn) error
	CheckPacket(from, to net.Addr) error
}

// unguarded is the Guard that refuses nobody.
type unguarded struct{}

func (unguarded) CheckAccepted(net.Conn) error    { return nil }
func (unguarded) CheckDialed(net.Conn) error      { return nil }
func (unguarded) CheckPacket(_, _ net.Addr) error { return nil }

// streamsMost is how many incoming streams are served at a time. memberlist has no limit, and each
// stream may make it unpack 40 MiB before it checks the contents.
const streamsMost = 16

// gated is memberlist's own transport behind a gate.
type gated struct {
	*memberlist.NetTransport
	gate    Gate
	guard   Guard
	addr    net.Addr // of the UDP port
	packets chan *memberlist.Packet
	streams chan net.Conn
	serving chan struct{} // semaphore: one slot per stream being served
	unknown *strangers
	barred  *strangers      // refused by guard; counted apart, so that they keep no node out
	ctx     context.Context // ends with Shutdown
	stop    context.CancelFunc
	wg      sync.WaitGroup // of pass and serve
}

// served is a stream that frees its slot when it is closed.
type served struct {
	net.Conn
	end func()
}

func (s served) Close() error {
	s.end()
	return s.Conn.Close()
}

// newGated binds the addresses as memberlist would, and writes the chosen port to mc.
func newGated(mc *memberlist.Config, gate Gate, guard Guard, log *slog.Logger) (*gated, error) {
	if guard == nil {
		guard = unguarded{}
	}
	if gate == nil {
		gate = open{}
	}
	var nt *memberlist.NetTransport
	var err error
	for range 10 { // a port that is free for TCP may be taken for UDP
		nt, err = memberlist.NewNetTransport(&memberlist.NetTransportConfig{
			BindAddrs: []string{mc.BindAddr},
			BindPort:  mc.BindPort,
			Logger:    mc.Logger,
		})
		if err == nil || mc.BindPort != 0 {
			break
		}
	}
	if err != nil {
		return nil, err
	}
	if mc.BindPort == 0 {
		mc.BindPort = nt.GetAutoBindPort()
		if mc.AdvertisePort == 0 {
			mc.AdvertisePort = mc.BindPort
		}
	}
	t := &gated{
		NetTransport: nt,
		gate:         gate,
		guard:        guard,
		addr:         &net.UDPAddr{IP: net.ParseIP(mc.BindAddr), Port: mc.BindPort},
		barred:       newStrangers(log),
		packets:      make(chan *memberlist.Packet),
		streams:      make(chan net.Conn),
		serving:      make(chan struct{}, streamsMost),
		unknown:      newStrangers(log),
	}
	t.ctx, t.stop = context.WithCancel(context.Background())
	t.wg.Go(t.pass)
	return t, nil
}

// pass forwards incoming packets and streams until Shutdown.
func (t *gated) pass() {
	for {
		select {
		case p := <-t.NetTransport.PacketCh():
			if !t.gate.Open() {
				continue
			}
			if err := t.guard.CheckPacket(p.From, t.addr); err != nil {
				// No warning: the last packets of a node that has stopped end here too.
				t.barred.log.Debug("a gossip packet was refused", "from", p.From, "error", err)
				continue
			}
			select {
			case t.packets <- p:
			case <-t.ctx.Done():
				return
			}
		case nc := <-t.NetTransport.StreamCh():
			t.wg.Go(func() { t.serve(nc) })
		case <-t.ctx.Done():
			return
		}
	}
}

// serve passes a stream to memberlist when its first byte has arrived and a slot is free.
// memberlist closes each stream within its own timeout.
func (t *gated) serve(raw net.Conn) {
	if err := t.guard.CheckAccepted(raw); err != nil {
		t.bar(raw, err)
		return
	}

	leave := t.unknown.enter(raw)
	if leave == nil {
		return
	}
	defer leave()
	behind := t.gate.Conn(raw)
	defer context.AfterFunc(t.ctx, func() { _ = behind.Close() })()
	nc, err := begun(behind)
	if err != nil {
		if t.ctx.Err() == nil {
			t.unknown.refused(behind, err)
		}
		_ = behind.Close()
		return
	}
	select {
	case t.serving <- struct{}{}:
	case <-t.ctx.Done():
		_ = nc.Close()
		return
	}
	select {
	case t.streams <- served{nc, sync.OnceFunc(func() { <-t.serving })}:
	case <-t.ctx.Done():
		_ = nc.Close()
	}
}

// bar tells the peer of a stream why the guard has refused it, and closes the stream.
func (t *gated) bar(raw net.Conn, why error) {
	leave := t.barred.enter(raw)
	if leave == nil {
		return
	}
	defer leave()
	defer raw.Close()
	defer context.AfterFunc(t.ctx, func() { _ = raw.Close() })()

	nc, err := begun(raw)
	if err != nil { // such as a probe, which closes at once
		t.barred.refused(raw, err)
		return
	}
	t.barred.refused(raw, why)
	_ = nc.SetDeadline(time.Now().Add(acceptTime))
	refuse(nc, why)
}

func (t *gated) PacketCh() <-chan *memberlist.Packet { return t.packets }
func (t *gated) StreamCh() <-chan net.Conn           { return t.streams }

func (t *gated) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

func (t *gated) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	if !t.gate.Open() {
		return time.Now(), nil // lost on the way; the sender of a packet is not told
	}
	return t.NetTransport.WriteToAddress(b, a)
}

func (t *gated) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout connects even while the gate is closed. The stream is then silent until
// memberlist's own timeouts end it.
func (t *gated) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	nc, err := t.NetTransport.DialAddressTimeout(a, timeout)
	if err != nil {
		return nil, err
	}
	if err := t.guard.CheckDialed(nc); err != nil {
		_ = nc.Close()
		return nil, err
	}
	return t.gate.Conn(nc), nil
}

// Shutdown closes the ports, and the streams that memberlist has not taken.
func (t *gated) Shutdown() error {
	err := t.NetTransport.Shutdown()
	t.stop()
	t.wg.Wait()
	return err
}
