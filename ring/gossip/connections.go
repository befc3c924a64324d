package gossip

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// Connections configures a transport that has streams but no datagrams, such as TLS.
type Connections struct {
	Listener net.Listener
	// Accept secures an accepted connection, whose deadline is already set. If it returns both a
	// connection and an error, the transport sends the error on that connection and closes it.
	Accept func(net.Conn) (net.Conn, error)
	// Dial returns a secured connection.
	Dial   func(ctx context.Context, addr string) (net.Conn, error)
	Logger *slog.Logger
}

// The first byte of a connection says what it is for.
const (
	forStream  = 's'
	forPackets = 'p'
)

const (
	packetTime = 2 * time.Second // timeout of a dial or write for packets
	packetIdle = time.Minute     // idle timeout of a packet connection
	retryTime  = 200 * time.Millisecond
	// packetsMost is how many packets may wait for a connection. Gossip repeats lost packets.
	packetsMost = 64
)

// connected carries memberlist's streams and packets over connections alone.
type connected struct {
	Connections
	packets chan *memberlist.Packet
	streams chan net.Conn
	serving chan struct{} // semaphore: one slot per stream being served
	unknown *strangers
	ctx     context.Context // ends with Shutdown
	stop    context.CancelFunc
	wg      sync.WaitGroup // of the goroutines that hold the listener or a connection

	mu      sync.Mutex
	senders map[string]chan []byte // by address
}

// OverConnections returns a transport for Config.Transport. Packets to a node share one connection,
// which the first packet opens. Packets are lost while the node cannot be reached, as over UDP.
func OverConnections(c Connections) memberlist.NodeAwareTransport {
	t := &connected{
		Connections: c,
		packets:     make(chan *memberlist.Packet),
		streams:     make(chan net.Conn),
		serving:     make(chan struct{}, streamsMost),
		unknown:     newStrangers(c.Logger),
		senders:     make(map[string]chan []byte),
	}
	t.ctx, t.stop = context.WithCancel(context.Background())
	t.wg.Go(t.accept)
	return t
}

func (t *connected) accept() {
	for t.ctx.Err() == nil {
		nc, err := t.Listener.Accept()
		switch {
		case err == nil:
			t.wg.Go(func() { t.serve(nc) })
		case errors.Is(err, net.ErrClosed):
			return
		default: // probably there are no file descriptors left
			sleep.For(t.ctx, retryTime)
		}
	}
}

func (t *connected) serve(raw net.Conn) {
	leave := t.unknown.enter(raw)
	if leave == nil {
		return
	}
	defer leave()
	stop := context.AfterFunc(t.ctx, func() { _ = raw.Close() })
	_ = raw.SetDeadline(time.Now().Add(acceptTime))
	nc, err := t.Accept(raw)
	if err != nil {
		t.unknown.refused(raw, err)
		if nc != nil {
			refuse(nc, err)
		}
		stop()
		_ = raw.Close()
		return
	}
	leave()
	var kind [1]byte
	if _, err = io.ReadFull(nc, kind[:]); err == nil {
		_ = raw.SetDeadline(time.Time{})
		switch kind[0] {
		case forPackets:
			err = t.receive(nc)
		case forStream:
			if t.pass(nc) { // memberlist closes it
				stop()
				return
			}
		}
	}
	stop()
	_ = raw.Close()
	t.Logger.Debug("a gossip connection ended", "from", raw.RemoteAddr().String(), "error", err)
}

// refuse sends an error as memberlist does, so that the other node can log it.
func refuse(nc net.Conn, why error) {
	b, err := msgpack.Marshal(map[string]string{"Error": why.Error()})
	if err != nil {
		return
	}
	if _, err := nc.Write(append([]byte{errMsg}, b...)); err == nil {
		// An immediate close could destroy the message before it is read.
		_, _ = io.CopyN(io.Discard, nc, 1<<20)
	}
}

// pass gives a stream to memberlist when a slot is free.
func (t *connected) pass(nc net.Conn) bool {
	select {
	case t.serving <- struct{}{}:
	case <-t.ctx.Done():
		return false
	}
	free := sync.OnceFunc(func() { <-t.serving })
	select {
	case t.streams <- served{nc, free}:
		return true
	case <-t.ctx.Done():
		free()
		return false
	}
}

// receive passes on the packets of a connection until it ends.
func (t *connected) receive(nc net.Conn) error {
	r := bufio.NewReader(nc)
	for {
		_ = nc.SetReadDeadline(time.Now().Add(2 * packetIdle))
		var size [2]byte
		if _, err := io.ReadFull(r, size[:]); err != nil {
			return err
		}
		b := make([]byte, binary.LittleEndian.Uint16(size[:]))
		if _, err := io.ReadFull(r, b); err != nil {
			return err
		}
		if len(b) == 0 {
			return errors.New("an empty packet")
		}
		select {
		case t.packets <- &memberlist.Packet{Buf: b, From: nc.RemoteAddr(), Timestamp: time.Now()}:
		case <-t.ctx.Done():
			return nil
		}
	}
}

func (t *connected) PacketCh() <-chan *memberlist.Packet { return t.packets }
func (t *connected) StreamCh() <-chan net.Conn           { return t.streams }

func (t *connected) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// WriteToAddress never blocks.
func (t *connected) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	if len(b) > 1<<16-1 {
		return time.Time{}, fmt.Errorf("gossip: invalid packet size of %d bytes", len(b))
	}
	framed := binary.LittleEndian.AppendUint16(make([]byte, 0, 2+len(b)), uint16(len(b)))
	framed = append(framed, b...)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return time.Now(), nil // lost
	}
	queue := t.senders[a.Addr]
	if queue == nil {
		queue = make(chan []byte, packetsMost)
		t.senders[a.Addr] = queue
		t.wg.Go(func() { t.send(a.Addr, queue) })
	}
	select {
	case queue <- framed:
	default: // lost
	}
	return time.Now(), nil
}

// send sends packets to an address until the connection has been idle for packetIdle, or breaks.
func (t *connected) send(addr string, queue chan []byte) {
	err := t.sendOver(addr, queue)
	if err != nil && t.ctx.Err() == nil {
		t.Logger.Debug("gossip packets are lost", "to", addr, "error", err)
		sleep.For(t.ctx, retryTime) // back off, or every packet would dial again
	}
	t.mu.Lock()
	delete(t.senders, addr)
	t.mu.Unlock()
}

func (t *connected) sendOver(addr string, queue <-chan []byte) error {
	nc, err := t.open(addr, packetTime, forPackets)
	if err != nil {
		return err
	}
	defer nc.Close()
	defer context.AfterFunc(t.ctx, func() { _ = nc.Close() })()
	ended := make(chan struct{})
	go func() { // the other end sends nothing, but it may close the connection
		defer close(ended)
		_, _ = io.Copy(io.Discard, nc)
	}()
	idle := time.NewTimer(packetIdle)
	defer idle.Stop()
	for {
		select {
		case b := <-queue:
			_ = nc.SetWriteDeadline(time.Now().Add(packetTime))
			if _, err := nc.Write(b); err != nil {
				return err
			}
			idle.Reset(packetIdle)
		case <-ended:
			return io.EOF
		case <-idle.C:
			return nil
		}
	}
}

// open dials addr and sends kind as the first byte.
func (t *connected) open(addr string, limit time.Duration, kind byte) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.ctx, limit)
	defer cancel()
	nc, err := t.Dial(ctx, addr)
	if err != nil {
		t.unknown.warn("gossip does not reach a node", "to", addr, err)
		return nil, err
	}
	_ = nc.SetWriteDeadline(time.Now().Add(limit))
	if _, err := nc.Write([]byte{kind}); err != nil {
		return nil, errors.Join(err, nc.Close())
	}
	_ = nc.SetWriteDeadline(time.Time{})
	return nc, nil
}

func (t *connected) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.open(addr, timeout, forStream)
}

func (t *connected) DialAddressTimeout(a memberlist.Address,
	timeout time.Duration) (net.Conn, error) {
	return t.open(a.Addr, timeout, forStream)
}

// FinalAdvertiseAddr returns the address for other nodes: where this one listens, unless the
// configuration says otherwise.
func (t *connected) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	here, ok := t.Listener.Addr().(*net.TCPAddr)
	if !ok {
		return nil, 0, fmt.Errorf("gossip: %s is not a TCP address", t.Listener.Addr())
	}
	if ip == "" {
		return here.IP, here.Port, nil
	}
	if port == 0 {
		port = here.Port
	}
	if a := net.ParseIP(ip); a != nil {
		return a, port, nil
	}
	return nil, 0, fmt.Errorf("gossip: cannot advertise %q: invalid address", ip)
}

// Shutdown closes the listener and the connections, except for streams that memberlist has taken,
// and waits for their goroutines. It may be called more than once.
func (t *connected) Shutdown() error {
	t.mu.Lock() // no sender starts after this
	t.stop()
	t.mu.Unlock()
	_ = t.Listener.Close()
	t.wg.Wait()
	return nil
}
