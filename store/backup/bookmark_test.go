package backup

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
)

func TestBookmarkAndOriginTellClustersApart(t *testing.T) {
	m, ctx := twoBases(t), t.Context()
	old := m.w.State().Bookmark
	if old != "0000000001-0000000012" {
		t.Fatalf("without an origin, the bookmark is %s", old)
	}
	// A founder is heard late, and then leaves.
	for _, o := range []*Origin{{}, {Restored: true, Cluster: "ab", Bookmark: "1-2"}, {}, nil} {
		m.w = m.newWriter()
		m.w.cfg.Origin = func() *Origin { return o }
		m.round(m.w, time.Second, true)
	}
	mark := m.w.State().Bookmark
	m.must(m.bucket.Put(ctx, ring.ClusterID{0xab}.String()+"/x", nil))
	_, err := Choose(ctx, m.bucket, "")
	wantText(t, err, "restored from ab at 1-2")
	for _, x := range []struct{ cluster, at, want string }{{"01", old, old},
		{"", mark, "01000000-0000000005-0000000016"},
		{"", modelCluster.String() + "/" + old, old},
		{"", modelCluster.String() + "/" + mark, mark}} {
		w, err := ParseWhen(x.at, epoch)
		m.must(err)
		b, err := ChooseAt(ctx, m.bucket, x.cluster, w)
		m.must(err)
		if p, err := b.Find(ctx, w); err != nil || p.Bookmark != x.want {
			t.Errorf("%s: %v, %v", x.at, p, err)
		}
	}
	wantText(t, findForeignBookmark(t), "belongs to cluster ab000000")
}

func findForeignBookmark(t *testing.T) error {
	m := twoBases(t)
	w, err := ParseWhen("ab000000-0000000001-0000000012", epoch)
	m.must(err)
	_, err = m.open().Find(t.Context(), w)
	return err
}
