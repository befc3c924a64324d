package backup

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

func (s *site) wantRivals(n int) {
	s.t.Helper()
	all, err := Clusters(s.t.Context(), s.cfg.Bucket)
	if err != nil {
		s.t.Fatal(err)
	}

	got, err := FindRivals(s.t.Context(), s.cfg.Bucket, s.cfg.Settings.Cluster, all)
	if err != nil || len(got) != n {
		s.t.Errorf("got %v and %v, want %d rivals", got, err, n)
	}
}

func TestRivalIsARelativeThatKeepsWriting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bucket.NewMemory()
		stranger := newSite(t, b, ring.ClusterID{3}, Origin{Empty: true})
		source := newSite(t, b, sourceID, Origin{Empty: true})
		source.ahead = 2 * time.Minute
		runSites(3, source, stranger)

		successor := newSuccessor(t, b)
		successor.write()
		successor.wantRivals(0) // the source has stopped, and its clock was ahead

		source.ahead = 0
		runSites(5, successor, stranger)
		source.write()
		successor.wantRivals(0) // it returns, and may yet stand down

		runSites(1, source, successor, stranger)
		successor.wantRivals(1)
		source.wantRivals(1)
		stranger.wantRivals(0)

		runSites(2, successor, stranger)
		successor.wantRivals(0)
	})
}
