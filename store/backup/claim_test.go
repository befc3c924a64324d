package backup

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

// site writes files without data, by a clock of its own.
type site struct {
	t     *testing.T
	cfg   WriterConfig
	w     *Writer
	ahead time.Duration
}

var sourceID, successorID = ring.ClusterID{1}, ring.ClusterID{2}

func newSite(t *testing.T, b bucket.Bucket, id ring.ClusterID, o Origin) *site {
	s := &site{t: t, cfg: WriterConfig{Bucket: b, Settings: Settings{id, 1, 1, "lan"},
		Origin: func() *Origin { return new(o) }, Failed: func(err error) { t.Error(err) }}}
	s.restart()
	return s
}

func newSuccessor(t *testing.T, b bucket.Bucket) *site {
	return newSite(t, b, successorID, Origin{Restored: true, Cluster: sourceID.String(),
		Replaces: true, Declared: time.Now().UnixMilli()})
}

func (s *site) restart() {
	s.cfg.Token++
	var err error
	if s.w, err = NewWriter(s.t.Context(), s.cfg); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) write() {
	_, err := s.w.Append(s.t.Context(), Round{Positions: map[ring.ShardID]shard.Position{0: {}},
		IsMoment: true, Force: true, Time: time.Now().Add(s.ahead)})
	if err != nil {
		s.t.Fatal(err)
	}
}

// runSites lets each site write a file every minute.
func runSites(minutes int, sites ...*site) {
	for range minutes {
		time.Sleep(time.Minute)
		for _, s := range sites {
			s.write()
			if _, err := s.w.ConfirmClaim(s.t.Context()); err != nil {
				s.t.Fatal(err)
			}
		}
	}
}

// judgeClaim returns "" if the source has to stand down, or else why not.
func judgeClaim(t *testing.T, b bucket.Bucket) string { return judgeBy(t, newLookout(b)) }

func newLookout(b bucket.Bucket) *Lookout {
	return &Lookout{Bucket: b, Source: sourceID, Wants: func(o Origin) bool { return o.Replaces }}
}

func judgeBy(t *testing.T, l *Lookout) string {
	t.Helper()
	successors, err := l.FindSuccessors(t.Context())
	if err != nil {
		t.Fatal(err)
	} else if len(successors) == 0 {
		return "there is no claim"
	}

	why, err := l.CheckSuccessor(t.Context(), successors[0])
	if err != nil {
		t.Fatal(err)
	}
	return why
}

// deleteOldLogs leaves only the files of a site's present writer.
func (s *site) deleteOldLogs(b bucket.Bucket) {
	c := newChain(files{b, s.cfg.Settings.Cluster})
	for token := range s.cfg.Token {
		entries, _ := c.ofToken(s.t.Context(), token, 0)
		for _, e := range entries {
			_ = b.Delete(s.t.Context(), logPath(c.cluster, e.ref))
		}
	}
}

func TestClaimOutlastsADowngradeOfTheSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bucket.NewMemory()
		runSites(3, newSite(t, b, sourceID, Origin{Empty: true}))
		successor := newSuccessor(t, b)
		runSites(1, successor)

		// Stored files may lack the claim, and the founders may be gone.
		successor.cfg.Origin = func() *Origin { return &Origin{} }
		successor.restart()
		old := successor.w.next(successor.w.head, make([]logCopy, 1), nil, time.Now(), true)
		old.Log.Origin = &Origin{Restored: true, Cluster: sourceID.String()}
		if err := successor.w.store(t.Context(), old, nil); err != nil {
			t.Fatal(err)
		}
		successor.deleteOldLogs(b)
		if why := judgeClaim(t, b); why != "" {
			t.Errorf("after the downgrade: %s", why)
		}
		if replaced, err := isSourceReplaced(t, b); !replaced {
			t.Errorf("a restore would not take the successor: %v", err)
		}

		successor.restart()
		runSites(1, successor)
		if a, err := FindActivity(t.Context(), b, successorID); err != nil || !a.Replaces {
			t.Errorf("after the next upgrade: %+v, %v", a, err)
		}
	})
}

func TestClaimOutlastsTheKeyThatItsSourceHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, first, second := bucket.NewMemory(), newKeyText(t), newKeyText(t)
		source := newSite(t, withTestKeys(t, b, first), sourceID, Origin{Empty: true})
		runSites(3, source)
		successor := newSuccessor(t, source.cfg.Bucket)
		runSites(1, successor, source)

		successor.cfg.Bucket = withTestKeys(t, b, second, first)
		successor.restart()
		runSites(5, successor, source)
		successor.deleteOldLogs(b)
		if why := judgeClaim(t, source.cfg.Bucket); why != "" {
			t.Error(why)
		}
	})
}

func TestClaimHoldsWhateverTheClocksSay(t *testing.T) {
	for _, ahead := range []time.Duration{-time.Hour, -5 * time.Minute, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			b := bucket.NewMemory()
			source := newSite(t, b, sourceID, Origin{Empty: true})
			runSites(10, source)
			successor := newSuccessor(t, b)
			successor.ahead = ahead
			runSites(5, successor, source)
			l := newLookout(b)
			judgeBy(t, l) // it may need the successor's next file
			runSites(1, successor)
			if why := judgeBy(t, l); why != "" {
				t.Errorf("with a successor that is %v ahead: %s", ahead, why)
			}
		})
	}
}

func TestClaimNeedsAConfirmationOnceItsSourceHasWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, other := bucket.NewMemory(), bucket.NewMemory()
		source := newSite(t, b, sourceID, Origin{Empty: true})
		runSites(3, source)
		copyDir(t, b, other, sourceID.String())
		successor := newSuccessor(t, other)
		runSites(2, successor, source)
		copyDir(t, other, b, successorID.String())

		time.Sleep(time.Hour)
		if why := judgeClaim(t, b); why != whyUnconfirmed {
			t.Errorf("the claim is judged %q", why)
		}
		if replaced, err := isSourceReplaced(t, b); replaced || err != nil {
			t.Errorf("a restore would take the rehearsal: %v", err)
		}

		successor.cfg.Bucket = b
		successor.restart()
		runSites(1, successor)
		if why := judgeClaim(t, b); why != "" {
			t.Errorf("once the successor has seen its source: %s", why)
		}
		if replaced, err := isSourceReplaced(t, b); !replaced {
			t.Errorf("a restore would not take the successor: %v", err)
		}
	})
}

func TestConfirmedClaimCountsWhileTheSuccessorRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bucket.NewMemory()
		source := newSite(t, b, sourceID, Origin{Empty: true})
		runSites(3, source)
		successor := newSuccessor(t, b)
		successor.cfg.Every = 10 * time.Minute
		successor.restart()
		runSites(2, successor, source)
		runSites(9, source)
		if why := judgeClaim(t, b); why != "" {
			t.Errorf("within the successor's interval: %s", why)
		}

		runSites(10, source)
		copyDir(t, b, b, successorID.String()) // the bucket's times are new, as after cp -r
		if why := judgeClaim(t, b); why != whyOutlived {
			t.Errorf("the claim is judged %q", why)
		}
	})
}

func TestClaimLapsesIfItsSourceRunsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bucket.NewMemory()
		source := newSite(t, b, sourceID, Origin{Empty: true})
		runSites(3, source)
		successor := newSuccessor(t, b)
		runSites(1, successor)
		runSites(15, source)

		successor.restart()
		successor.write()
		if _, err := successor.w.ConfirmClaim(t.Context()); !errors.Is(err, ErrLapsed) {
			t.Errorf("got %v", err)
		}
		if judgeClaim(t, b) == "" {
			t.Error("the claim counts")
		}
	})
}

func isSourceReplaced(t *testing.T, b bucket.Bucket) (bool, error) {
	source, err := Open(t.Context(), b, sourceID)
	if err != nil {
		return false, err
	}
	successor, err := Open(t.Context(), b, successorID)
	if err != nil {
		return false, err
	}
	return source.isReplacedBy(t.Context(), successor)
}

func copyDir(t *testing.T, from, to bucket.Bucket, dir string) {
	entries, _ := from.List(t.Context(), dir)
	for _, e := range entries {
		name := dir + "/" + e.Name
		if e.Dir {
			copyDir(t, from, to, name)
			continue
		}

		data, err := from.Get(t.Context(), name, 0, e.Size)
		if err == nil {
			err = to.Put(t.Context(), name, data)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func withTestKeys(t *testing.T, b bucket.Bucket, keys ...string) bucket.Bucket {
	var ks Keys
	for _, text := range keys {
		if err := ks.addText(text); err != nil {
			t.Fatal(err)
		}
	}
	return WithKeys(b, ks)
}
