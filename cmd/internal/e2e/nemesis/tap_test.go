//go:build linux && slow

package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// fabric is a switch in user space. It has a TAP device in each of some namespaces, and passes
// frames between them through a wire.
type fabric struct {
	taps    []*os.File
	arrived chan arrival
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex
	faults wireFaults
	counts map[string]int
}

type arrival struct {
	from  int
	frame []byte
}

// startFabric moves the addresses of the first n nodes and the client from the bridge to a switch,
// whose ports have that order. They do not return to the bridge.
func startFabric(t *testing.T, n int) *fabric {
	t.Helper()
	f := &fabric{arrived: make(chan arrival, 256), counts: map[string]int{}}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	t.Cleanup(func() { f.close(t) })

	for _, h := range append(net.nodes[:n:n], net.Self) {
		f.taps = append(f.taps, openTap(t, "tap0"))
		if h != net.Self {
			net.Self.Shell(t, "ip link set tap0 netns "+h.PID)
		}
		h.Shell(t, "ip addr del "+h.IP+"/24 dev "+h.Device, "ip addr add "+h.IP+"/24 dev tap0",
			"ip link set tap0 up")
	}

	for i := range f.taps {
		f.running.Go(func() { f.read(i) })
	}
	seed := rand.Uint64()
	t.Logf("the switch's seed is %d", seed)
	f.running.Go(func() { f.pass(newWire(seed)) })
	return f
}

// close removes the devices.
func (f *fabric) close(t *testing.T) {
	f.cancel()
	for _, tap := range f.taps {
		if err := tap.Close(); err != nil {
			t.Error(err)
		}
	}
	f.running.Wait()
}

// set changes the faults of the switch from now on.
func (f *fabric) set(faults wireFaults) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.faults = faults
}

// counted returns what has happened to the frames since its last call.
func (f *fabric) counted() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := counted(f.counts, ", ")
	clear(f.counts)
	return s
}

func (f *fabric) read(port int) {
	for {
		b := make([]byte, 2048)
		n, err := f.taps[port].Read(b)
		if err != nil {
			return // closed
		}
		select {
		case f.arrived <- arrival{port, b[:n]}:
		case <-f.ctx.Done():
			return
		}
	}
}

// pass learns the port of each Ethernet address, and forwards frames.
func (f *fabric) pass(w *wire) {
	type mac [6]byte
	const group = 1 // this bit of the first byte marks a broadcast
	ports := map[mac]int{}
	for {
		f.mu.Lock()
		w.faults = f.faults
		for kind, n := range w.count {
			f.counts[kind] += n
		}
		clear(w.count)
		f.mu.Unlock()
		var alarm <-chan time.Time
		if at, ok := w.next(); ok {
			alarm = time.After(max(at-now(), 0))
		}
		select {
		case <-f.ctx.Done():
			return
		case <-alarm:
		case a := <-f.arrived:
			if len(a.frame) < 14 {
				continue
			}
			ports[mac(a.frame[6:12])] = a.from
			if to, ok := ports[mac(a.frame)]; ok && a.frame[0]&group == 0 {
				w.send(now(), a.from, to, a.frame)
				break
			}
			for to := range f.taps {
				if to != a.from {
					w.send(now(), a.from, to, a.frame)
				}
			}
		}
		for at := now(); ; {
			d, ok := w.due(at)
			if !ok {
				break
			}
			// EIO: the device is down
			if _, err := f.taps[d.to].Write(d.frame); err != nil && !errors.Is(err, unix.EIO) {
				return // closed
			}
		}
	}
}

// openTap makes a TAP device. It disappears when the file is closed.
func openTap(t *testing.T, name string) *os.File {
	t.Helper()
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Fatalf("cannot open /dev/net/tun: %v", err)
	}

	req, err := unix.NewIfreq(name)
	if err == nil {
		req.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, req)
	}
	if err != nil {
		_ = unix.Close(fd)
		t.Fatalf("cannot make a TAP device: %v", err)
	}
	return os.NewFile(uintptr(fd), "/dev/net/tun")
}
