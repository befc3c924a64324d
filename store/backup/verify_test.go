package backup

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/store/backup/bucket"
)

func TestVerifyFindsAStaleBackup(t *testing.T) {
	m, ctx := newModel(t, 1, 0), t.Context()
	m.writeWith(2)
	p, err := m.openWith().Find(ctx, When{})
	m.must(err)
	archive := bucket.NewMemory()
	_, err = p.CopyTo(ctx, archive, CopyOptions{TempDir: t.TempDir()})
	m.must(err)

	for _, c := range []struct {
		name       string
		in         bucket.Bucket
		age, every time.Duration
		want       bool
	}{
		{"a restart", m.bucket, 10 * time.Minute, 0, false},
		{"an outage", m.bucket, 2 * time.Hour, 0, true},
		{"a long interval", m.bucket, 2 * time.Hour, 6 * time.Hour, false},
		{"an archive", archive, 1000 * time.Hour, 0, false},
	} {
		b, err := Open(ctx, c.in, modelCluster)
		m.must(err)
		b.opened, b.head.Log.Every = p.Time.Add(c.age), c.every.Milliseconds()
		r, err := b.Verify(ctx, t.TempDir(), nil)
		if err != nil || len(r.Faults) > 0 || r.IsStale != c.want {
			t.Errorf("%s: %+v, %v", c.name, r, err)
		}
	}
}
