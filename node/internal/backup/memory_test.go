package backup

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// oneRecord is a system shard.
type oneRecord struct {
	shard.Lease
	value []byte
}

func (l *oneRecord) Get([]byte) ([]byte, bool, error) { return l.value, l.value != nil, nil }

func (l *oneRecord) Commit(ws []shard.Write) (uint64, error) {
	l.value = ws[0].Value
	return 1, nil
}

// checkKeeps lets one writer after another find the keep. Their own is an hour.
func checkKeeps(t *testing.T) error {
	members, system := []ring.Member{{ID: 1, Addr: "a:1"}, {ID: 2, Addr: "b:1"}}, &oneRecord{}
	const h = time.Hour
	for _, x := range []struct {
		other   string
		says    *facts
		members int
		want    time.Duration
	}{
		{"was never heard", nil, 2, 0},
		{"has no backup", &facts{}, 2, h},
		{"keeps forever", &facts{Backup: true}, 2, 0},
		{"keeps less", &facts{Backup: true, Keep: h / 2}, 2, h},
		{"keeps more", &facts{Backup: true, Keep: 9 * h}, 2, 9 * h},
		{"is down", nil, 2, 9 * h},
		{"is still down", nil, 2, 9 * h},
		{"was removed", nil, 1, h},
	} {
		r, err := ring.First(ring.ClusterID{1}, members[:x.members], 4, 1)
		if err != nil {
			t.Fatal(err)
		}
		w := newWriter(New(Config{Node: 1, Keep: h, Ring: func() *ring.Ring { return r }}),
			&Cluster{}, system)
		w.heard.Store(ring.NodeID(1), facts{Backup: true, Keep: h})
		if x.says != nil {
			w.heard.Store(ring.NodeID(2), *x.says)
		}
		if err := w.updateMemory(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got, _ := w.findKeep(); got != x.want {
			return fmt.Errorf("the other member %s: the keep is %v, want %v", x.other, got, x.want)
		}
	}
	return nil
}

func TestLongestKeepOfAllMembersCounts(t *testing.T) {
	if err := checkKeeps(t); err != nil {
		t.Error(err)
	}
}
