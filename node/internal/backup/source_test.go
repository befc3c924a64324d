package backup

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/internal/backup/moment"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/shard"
)

// replicas are an owner, node 1, whose log is truncated, and a follower, node 2.
type replicas struct {
	Peers
	Groups
	follower func() (logResponse, error)
}

func (*replicas) HoldLimit() time.Duration { return 100 * time.Millisecond }

func (r *replicas) AskOften(_ context.Context, id ring.NodeID, _ string, _ []byte) ([]byte, error) {
	if id == 1 {
		return msgpack.Marshal(logResponse{Truncated: true})
	}
	a, err := r.follower()
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(a)
}

func TestWhatIsAGap(t *testing.T) {
	first, err := ring.First(ring.ClusterID{1},
		[]ring.Member{{ID: 1, Addr: "a:1"}, {ID: 2, Addr: "b:1"}}, 4, 2)
	if err != nil {
		t.Fatal(err)
	}
	errCut := errors.New("cut off")
	for name, c := range map[string]struct {
		behind    time.Duration
		truncated bool
		err, want error
	}{
		"the follower has the entries":   {},
		"it hears of them a little late": {behind: 300 * time.Millisecond},
		"it stays behind":                {behind: time.Hour, want: backup.ErrGap},
		"it lacks them too":              {truncated: true, want: backup.ErrGap},
		"it does not answer":             {err: errCut, want: errCut},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			r := &replicas{follower: func() (logResponse, error) {
				return logResponse{Behind: time.Since(began) < c.behind, Truncated: c.truncated,
					Reached: encodePosition(0, shard.Position{Index: 9})}, c.err
			}}
			b := New(Config{Node: 3, Ring: func() *ring.Ring { return first }})
			w := newWriter(b, &Cluster{Groups: r, Peers: r}, nil)
			w.survey.Store(&survey{ended: began,
				looks: map[ring.NodeID]moment.Answer{1: {0: {Index: 9}}, 2: {}}})
			_, at, err := w.ReadLog(t.Context(), 0, shard.Position{Index: 5}, 9)
			if !errors.Is(err, c.want) || err == nil && at.Index != 9 ||
				time.Since(began) > 2*time.Second {
				t.Errorf("%s: index %d, %v, after %v", name, at.Index, err, time.Since(began))
			}
		})
	}
}

func TestOneWrongClockDoesNotLabelMoments(t *testing.T) {
	const ms, year = time.Millisecond, 8760 * time.Hour
	for _, c := range []struct {
		ahead []time.Duration // of each node's clock, against the writer's
		want  time.Duration
	}{
		{[]time.Duration{0, year, ms}, ms},
		{[]time.Duration{0, -year, -year - ms}, -year},
		{[]time.Duration{-year, 0}, 0},
		{[]time.Duration{0, ms, year, 2 * ms}, ms},
		{nil, 0},
	} {
		if got := median(c.ahead); got != c.want {
			t.Errorf("%v: %v, want %v", c.ahead, got, c.want)
		}
	}
}
