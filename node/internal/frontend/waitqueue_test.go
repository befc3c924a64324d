package frontend

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// waitRig is a wait queue before a host that answers each call at once, and notes its method.
type waitRig struct {
	queues    waitQueues
	streams   *streams
	served    atomic.Bool // the shard has its owner here
	meanwhile func()      // runs once, while a call is with the host

	mu  sync.Mutex
	ran []string
}

// waitRigPatience is how long a call of the rig waits for an owner.
const waitRigPatience = time.Second

func newWaitRig() *waitRig {
	r := &waitRig{streams: newStreams(New(Config{Owners: noOwners{}}), nil)}
	r.queues.host = r
	r.queues.patience = func(ring.ShardID) time.Duration {
		if r.served.Load() {
			return 0
		}
		return waitRigPatience
	}
	return r
}

func (r *waitRig) Owns(ring.ShardID) bool { return r.served.Load() }

func (r *waitRig) Deliver(_ ring.ShardID, c *host.Call) {
	r.mu.Lock()
	r.ran = append(r.ran, c.Method)
	f := r.meanwhile
	r.meanwhile = nil
	r.mu.Unlock()
	if f != nil {
		f()
	}
	c.Respond(&host.Result{})
}

// methods are those of the calls that the host got, in order.
func (r *waitRig) methods() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ran)
}

func (r *waitRig) call(method string, done func(transport.Reply)) {
	d := &delivery{streams: r.streams, done: done,
		event: host.Call{Object: actor.ID{Class: "C", Key: "k"}, Method: method}}
	d.event.Respond = d.respond
	r.queues.deliver(d, nil)
}

// An answer may make the client within the node send its next call, on the same goroutine and to
// the same queue. Under the queue's lock the node would stand still forever.
func TestWaitQueueAnswersWithoutItsLock(t *testing.T) {
	for _, served := range []bool{true, false} {
		t.Run(fmt.Sprintf("served=%v", served), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newWaitRig()
				var answered atomic.Int32
				r.call("Get", func(transport.Reply) {
					answered.Add(1)
					q := &r.queues.shards[0]
					if !q.mu.TryLock() {
						t.Error("a call is answered under the lock of its queue")
						return
					}
					q.mu.Unlock()
					r.call("Again", func(transport.Reply) { answered.Add(1) })
				})
				r.served.Store(served)
				time.Sleep(3 * time.Second)
				ran := r.methods()
				if n := answered.Load(); n != 2 || served &&
					!slices.Equal(ran, []string{"Get", "Again"}) {
					t.Errorf("%d calls were answered, and %v ran; want both", n, ran)
				}
			})
		})
	}
}

// What arrives while calls that have waited are passed on comes after them.
func TestWaitQueueKeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newWaitRig()
		ignore := func(transport.Reply) {}
		r.call("1", ignore)
		r.call("2", ignore)
		r.meanwhile = func() { r.call("3", ignore) }
		r.served.Store(true)
		time.Sleep(time.Second)
		r.call("4", ignore)
		if ran := r.methods(); !slices.Equal(ran, []string{"1", "2", "3", "4"}) {
			t.Errorf("the calls ran in the order %v", ran)
		}
	})
}

func TestWaitQueueRefusesInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := newWaitRig(), time.Now()
		refused := make(chan time.Duration, 1)
		r.call("Get", func(p transport.Reply) {
			refused <- time.Since(began)
			if actor.Code(p.Code) != actor.CodeNotOwner ||
				actor.Outcome(p.Outcome) != actor.DidNotRun {
				t.Errorf("the answer is %+v", p)
			}
		})
		if took := <-refused; took < waitRigPatience || took > waitRigPatience+2*waitPause {
			t.Errorf("the call was refused after %v; want %v", took, waitRigPatience)
		}
		time.Sleep(time.Second)
		if ran := r.methods(); len(ran) > 0 || r.queues.count.Load() != 0 ||
			r.queues.bytes.Load() != 0 || r.queues.shards[0].used.Load() {
			t.Errorf("%v ran, and the queue is not empty", ran)
		}
	})
}

// TestShortDeadlineBehindLongOne checks that a waiting call is refused before its deadline,
// wherever it stands in the queue. Otherwise its caller must assume that it may have run.
func TestShortDeadlineBehindLongOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, end := newWaitRig(), time.Now().Add(300*time.Millisecond)
		long, short := make(chan struct{}), make(chan struct{})
		r.call("Long", func(transport.Reply) { close(long) })
		r.queues.deliver(&delivery{streams: r.streams, event: host.Call{Deadline: end},
			done: func(transport.Reply) { close(short) }}, nil)
		<-short
		if time.Now().After(end) {
			t.Errorf("refused %v after its deadline", time.Since(end))
		}
		<-long
	})
}
