package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/replica/group"
)

// laggard is a trio whose third node needs a snapshot of shard 0. The test carries the chunks.
type laggard struct {
	*trio
	mute   atomic.Bool // the third node's frames are lost
	offers chan offer
	offer
	writes int
}

type offer struct {
	src  *SnapshotSource
	done func(error)
}

type laggardPort struct {
	port
	c *laggard
}

func (p laggardPort) Paces(ring.NodeID) bool              { return true }
func (p laggardPort) SendUrgent(to ring.NodeID, b []byte) { p.SendRaft(to, b) }

func (p laggardPort) SendRaft(to ring.NodeID, b []byte) {
	if p.from != 3 || !p.c.mute.Load() {
		p.port.SendRaft(to, b)
	}
}

func (p laggardPort) SendSnapshot(_ ring.NodeID, src *SnapshotSource, done func(error)) {
	p.c.offers <- offer{src, done}
}

const laggardLog = 1000

func withLaggard(t *testing.T, test func(*laggard)) {
	c := new(laggard)
	withTrio(t, func(cfg *DriverConfig) {
		if cfg.Node == 1 {
			c.offers = make(chan offer, 10)
		}
		cfg.LogBytes, cfg.Network = laggardLog, laggardPort{cfg.Network.(port), c}
	}, func(trio *trio) {
		c.trio = trio
		c.cut(3, true)
		c.outrunLog()
		c.cut(3, false)
		c.takeOffer()
		test(c)
	})
}

func (c *laggard) advance(d time.Duration) {
	sleep.For(c.t.Context(), d)
	synctest.Wait()
}

func (c *laggard) takeOffer() {
	c.t.Helper()
	select {
	case c.offer = <-c.offers:
	case <-time.After(time.Minute):
		c.t.Fatal("no snapshot is offered")
	}
}

// outrunLog writes twenty times the log's limit, and reports whether the leader keeps all of that.
func (c *laggard) outrunLog() (kept bool) {
	for range 20 {
		c.writes++
		c.write(0, kv(fmt.Sprint(c.writes), strings.Repeat("x", laggardLog)))
	}
	c.advance(6 * compactTicks * group.LANTiming.Tick)
	_, size := truncated(c.t, c.nodes[0], ring.ShardID(0).Group())
	return size >= 20*laggardLog
}

// carryChunk delivers one chunk, as a slow link does, and returns its size.
func (c *laggard) carryChunk() int {
	b, err := c.src.Next()
	noErr(c.t, err)
	if b != nil {
		noErr(c.t, c.nodes[2].d.ReceiveChunk(1, b))
		c.src.Observe(len(b), time.Duration(len(b))*time.Microsecond)
	}
	return len(b)
}

func (c *laggard) carryRest() (largest int) {
	for n := c.carryChunk(); n > 0; n = c.carryChunk() {
		largest = max(largest, n)
	}
	c.done(c.src.Close())
	return largest
}

func (c *laggard) checkCaughtUp() {
	c.t.Helper()
	c.advance(2 * time.Second)
	var states [3][]byte
	for i, n := range c.nodes {
		noErr(c.t, n.e.StateReader(ring.ShardID(0).Group()).Scan(nil, nil, false,
			func(k, v []byte) bool {
				states[i] = append(append(states[i], k...), v...)
				return true
			}))
	}
	if !bytes.Equal(states[0], states[2]) || len(c.offers) > 0 || c.outrunLog() {
		c.t.Errorf("the receiver has %d of %d bytes; %d more snapshots; %+v", len(states[2]),
			len(states[0]), len(c.offers), c.Stats())
	}
}

func TestLogIsKeptUntilTheReceiverHasCaughtUp(t *testing.T) {
	withLaggard(t, func(c *laggard) {
		c.outrunLog() // truncates Raft's placeholder
		c.carryChunk()
		if !c.outrunLog() {
			c.t.Error("the log was truncated during the snapshot")
		}
		c.mute.Store(true)
		c.carryRest()
		if !c.outrunLog() {
			c.t.Error("the log was truncated after the snapshot")
		}
		c.mute.Store(false)
		c.checkCaughtUp()
	})
}

func TestWaitingSnapshotHoldsNothing(t *testing.T) {
	withLaggard(t, func(c *laggard) {
		if c.outrunLog() || c.src.state != nil {
			c.t.Error("log or state is held before the snapshot's turn")
		}
		c.carryChunk()
		noErr(c.t, c.src.Postpone())
		if c.outrunLog() || c.src.state != nil {
			c.t.Error("log or state is held for a busy receiver")
		}
		c.advance(time.Minute) // waiting is not a stall
		c.carryRest()
		c.checkCaughtUp()
	})
}

func TestStalledReceiverIsGivenUp(t *testing.T) {
	withLaggard(t, func(c *laggard) {
		c.carryChunk()
		c.advance(time.Minute)
		stalled := c.offer
		if c.outrunLog() || stalled.src.Context().Err() == nil {
			c.t.Fatal("the leader still waits for the receiver")
		}
		c.takeOffer()
		stalled.done(errors.Join(context.Cause(stalled.src.Context()), stalled.src.Close()))
		c.advance(time.Second)
		c.carryRest()
		c.checkCaughtUp()
	})
}

func TestSnapshotThatTheReceiverLostIsSentAgain(t *testing.T) {
	withLaggard(t, func(c *laggard) {
		c.outrunLog()
		c.carryChunk()
		c.done(c.src.Close())
		c.takeOffer()
		c.carryRest()
		c.checkCaughtUp()
	})
}

func TestLargeValuesAreSplit(t *testing.T) {
	withLaggard(t, func(c *laggard) {
		c.write(0, kv("large", strings.Repeat("0123456", 20_000)))
		c.outrunLog()
		if largest := c.carryRest(); largest > 32<<10 {
			c.t.Errorf("a chunk has %d bytes", largest)
		}
		c.checkCaughtUp()
	})
}

func TestPartsOfAChunkAreBounded(t *testing.T) {
	in := &incoming{parts: make([]byte, ChunkMost)}
	if err := in.addData(chunk{kind: chunkPart, body: []byte{1}}); err == nil {
		t.Error("parts grow beyond the largest chunk")
	}
	if err := in.addData(chunk{kind: chunkEnd}); err == nil {
		t.Error("a snapshot ends within a chunk")
	}
}

func TestStoppedReplicaFreesThePlaceOfItsSnapshot(t *testing.T) {
	withLaggard(t, func(c *laggard) {
		c.carryChunk()
		d := c.nodes[2].d
		noErr(c.t, d.Stop(c.t.Context(), ring.ShardID(0).Group()))
		if n := d.Stats().Receiving; n != 0 {
			c.t.Errorf("%d snapshots are being received", n)
		}
	})
}

func TestHaltEndsSnapshots(t *testing.T) {
	withLaggard(t, func(c *laggard) {
		c.carryChunk()
		why := errors.New("a test's")
		noErr(c.t, c.on(c.t.Context(), func() error { c.src.m.halt(why); return nil }))
		if _, err := c.src.Next(); err != why {
			c.t.Errorf("the next chunk: %v", err)
		}
	})
}
