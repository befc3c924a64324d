package backup

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/replica"
)

// drainingPeer is node 2. It runs the writer, and is stopping until a time.
type drainingPeer struct {
	Peers
	Groups
	until time.Time
}

func (*drainingPeer) Hint(ring.GroupID) (replica.Hint, bool) { return replica.Hint{Node: 2}, true }

func (*drainingPeer) AskOften(context.Context, ring.NodeID, string, []byte) ([]byte, error) {
	return msgpack.Marshal(momentResponse{"name"})
}

func (p *drainingPeer) AskUrgently(context.Context, ring.NodeID, string, []byte) ([]byte, error) {
	if time.Now().Before(p.until) {
		return msgpack.Marshal(stopping)
	}
	return msgpack.Marshal(finished)
}

// timeStop returns how long a node with a drain time of 25 s stays beside one that drains.
func timeStop(t *testing.T, other time.Duration) (took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		r, err := ring.First(ring.ClusterID{1},
			[]ring.Member{{ID: 1, Addr: "a:1"}, {ID: 2, Addr: "b:1"}}, 4, 2)
		if err != nil {
			t.Fatal(err)
		}
		b := New(Config{Node: 1, Bucket: bucket.NewMemory(), Ring: func() *ring.Ring { return r },
			Logger: slog.New(slog.DiscardHandler)})
		began := time.Now()
		p := &drainingPeer{until: began.Add(other)}
		b.cluster = &Cluster{Groups: p, Peers: p}
		b.BeginStop(25 * time.Second)(t.Context())
		took = time.Since(began).Round(time.Second)
	})
	return took
}

func TestStopWaitsForOthersWithinTheDrainTime(t *testing.T) {
	for _, other := range []time.Duration{0, 20 * time.Second, time.Hour} {
		if got := timeStop(t, other); got != min(other, 25*time.Second) {
			t.Errorf("the other node drains for %v, and this one stays for %v", other, got)
		}
	}
}
