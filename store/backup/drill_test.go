package backup

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// drill is a cluster and one that is restored from it, which share a bucket and a clock.
type drill struct{ source, restored *model }

var restoredCluster = ring.ClusterID{2}

// restore fills the second cluster from the source's first restore point.
func (d drill) restore(hold bool) {
	d.source.now += time.Minute
	for s := range modelShards {
		d.restored.commit(s, shard.Write{Key: shard.RestoredKey(),
			Value: shard.AppendRestored(nil, epoch.Add(d.source.now))})
		if hold {
			d.restored.commit(s, shard.Hold{Since: 1}.Write("", ""))
		}
	}
	cfg := d.restored.config()
	cfg.Bucket, cfg.Settings.Cluster = d.source.bucket, restoredCluster
	cfg.Origin = func() *Origin {
		return &Origin{Restored: true, Cluster: modelCluster.String(),
			Millis: d.source.moments[0].Time.UnixMilli()}
	}
	w, err := NewWriter(d.source.t.Context(), cfg)
	d.source.must(err)
	d.restored.w = w
}

// run lets one of the clusters take a restore point, after these writes to its last shard.
func (d drill) run(m *model, ws ...shard.Write) {
	if len(ws) > 0 {
		m.commit(modelShards-1, ws...)
	}
	d.source.now += time.Minute
	d.restored.now = d.source.now
	m.round(m.w, 0, true)
	m.storeBases(m.w)
	m.round(m.w, 0, true)
}

func TestOnlyARestoreTestIsPassedOver(t *testing.T) {
	call := shard.Write{Key: append(shard.ObjectPrefix("Cart", "ann"), 'k'), Value: []byte{1}}
	resume := func(class, key string) shard.Write {
		return shard.Hold{Resumed: class != ""}.Write(class, key)
	}
	for _, c := range []struct {
		name string
		// r restores with a hold, and R without one. s and t take a restore point of the source and
		// of the restored cluster. w is t after the write.
		steps  string
		write  shard.Write
		isTest bool
	}{
		{"a test beside its source", "rts", call, true},
		{"a test with calls", "rtwst", call, true},
		{"a test that starts late", "rstt", call, true},
		{"a recovery to an earlier point", "srt", call, false},
		{"a recovery that serves calls under its hold", "rtswt", call, false},
		{"a recovery without a hold", "Rts", call, false},
		{"a shard is resumed", "rtws", resume("", ""), false},
		{"a class is resumed", "rtws", resume("Cart", ""), false},
		{"an object is resumed", "rtws", resume("Cart", "ann"), false},
	} {
		d := drill{newModel(t, 1, 0), newModel(t, 2, 0)}
		d.run(d.source)
		for _, step := range c.steps {
			switch step {
			case 'r', 'R':
				d.restore(step == 'r')
			case 's':
				d.run(d.source)
			case 't':
				d.run(d.restored)
			case 'w':
				d.run(d.restored, c.write)
			}
		}
		latest, err := FindLatest(t.Context(), d.source.bucket)
		b, errChoose := Choose(t.Context(), d.source.bucket, "")
		if err != nil || (latest == modelCluster.String()) != c.isTest ||
			(errChoose == nil) != c.isTest {
			t.Errorf("%s: the latest is %q, %v; Choose: %v", c.name, latest, err, errChoose)
		} else if c.isTest {
			p, err := b.Find(t.Context(), When{})
			d.source.must(err)
			wantText(t, p.Notes, restoredCluster.String(), "restore test")
		}
	}
}
