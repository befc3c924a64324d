package backup

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

func (m *model) copyTo(to bucket.Bucket, i int, keys ...string) (Copied, error) {
	p, err := m.openWith(keys...).Find(m.t.Context(), When{name: m.moments[i].Name})
	m.must(err)
	return p.CopyTo(m.t.Context(), to, CopyOptions{TempDir: m.t.TempDir()})
}

// checkCopy restores a copy by its bookmark and by its time.
func (m *model) checkCopy(archive *model, i int, keys ...string) {
	m.t.Helper()
	at := m.moments[i]
	for _, w := range []When{{name: at.Name}, {time: at.Time}, {time: at.Time.Add(time.Minute)}} {
		p, got, err := restore(m.t.Context(), archive.openWith(keys...), w)
		m.must(err)
		m.must(m.differs(p, got))
		if p.Moment != at.Moment {
			m.t.Fatalf("got %v, want %v", p.Moment, at.Moment)
		}
	}
}

func TestCopiesStayRestorableSideBySide(t *testing.T) {
	m, archive := newModel(t, 1, 0), newModel(t, 1, 0)
	m.writeWith(5)
	m.now += 30 * oneDay
	m.writeWith(5)
	copies := []int{2, 8, 3, 6}
	for _, i := range copies {
		_, err := m.copyTo(archive.bucket, i)
		m.must(err)
	}
	prune := func(o PruneOptions, spans int) {
		t.Helper()
		_, err := archive.open().Prune(t.Context(), o)
		m.must(err)
		sum, err := archive.open().Summary(t.Context())
		if err != nil || len(sum.Spans) != spans || sum.Files > spans*(1+2*modelShards) {
			t.Fatalf("%+v, %v", sum, err)
		}
		r, err := archive.open().Verify(t.Context(), t.TempDir(), nil)
		if err != nil || len(r.Faults)+len(r.Notes) > 0 || r.Files != sum.Files {
			t.Fatalf("%+v, %v", r, err)
		}
	}
	prune(PruneOptions{Keep: time.Second}, 4)
	prune(PruneOptions{Keep: time.Second, Copies: true, DryRun: true}, 4)
	for _, i := range copies {
		m.checkCopy(archive, i)
	}
	for _, w := range []When{{name: m.moments[4].Name}, {time: m.moments[1].Time}} {
		_, err := archive.open().Find(t.Context(), w)
		wantText(t, err, "choose one of", m.moments[2].Name.String())
	}

	// Damage in an older copy is found, and copying again repairs it.
	for part, spoil := range map[string]func([]byte) []byte{
		"/log/": flipLast, "/index": remove, "3/000000": flipLast} {
		path := archive.paths("", part)[0]
		archive.change(path, spoil)
		r, err := archive.open().Verify(t.Context(), t.TempDir(), nil)
		m.must(err)
		wantText(t, r.Faults, path)
		wantText(t, r.Notes, "backup copy")
		_, err = m.copyTo(archive.bucket, 2)
		m.must(err)
		m.checkCopy(archive, 2)
	}
	prune(PruneOptions{Keep: oneDay, Copies: true}, 2)
	prune(PruneOptions{Keep: time.Second, Copies: true}, 1)
	m.checkCopy(archive, 8)
}

func TestInterruptedCopyGoesOnEncryptedAndReplacesNoFile(t *testing.T) {
	m, archive, key := newModel(t, 1, 0), newModel(t, 1, 0), newKeyText(t)
	m.writeWith(6, key)
	stored, allowed, errFull := map[string]bool{}, 0, errors.New("full")
	archive.bucket.Before = func(_ context.Context, op, name string) error {
		if op != "put" {
			return nil
		} else if stored[name] {
			t.Fatalf("%s is stored twice", name)
		} else if allowed--; allowed < 0 {
			return errFull
		}
		stored[name] = true
		return nil
	}
	for err := errFull; err != nil; {
		if !errors.Is(err, errFull) || len(archive.paths("", "/log/")) > 0 {
			t.Fatalf("%v, with the files %v", err, stored)
		}
		allowed = 3
		_, err = m.copyTo(archive.bucket, 5, key)
	}
	if done, err := m.copyTo(archive.bucket, 5, key); err != nil || !done.Existed {
		t.Errorf("%+v, %v", done, err)
	}
	m.checkCopy(archive, 5, key)
	for path := range stored {
		_, err := files{archive.bucket, modelCluster}.open(t.Context(), path, 0)
		if !errors.Is(err, ErrKey) {
			t.Errorf("%s without the key: %v", path, err)
		}
	}
	if _, err := FindLatest(t.Context(), archive.bucket); !errors.Is(err, ErrKey) {
		t.Errorf("an unattended restore without the key: %v", err)
	}
}

func TestExistingCopyWithoutAKeyDoesNotPassForEncrypted(t *testing.T) {
	m := newModel(t, 1, 0)
	plain := newModel(t, 1, 0)
	sealed := newModel(t, 1, 0)
	key := newKeyText(t)
	m.writeWith(3)
	_, err := m.copyTo(plain.bucket, 2)
	m.must(err)
	_, err = m.copyTo(plain.bucket, 2, key)
	wantText(t, err, "without encryption", "to a new place")

	plain.moments = m.moments
	if done, err := plain.copyTo(sealed.bucket, 2, key); err != nil || done.Key == "" {
		t.Fatalf("the remedy: %+v, %v", done, err)
	}
	m.checkCopy(sealed, 2, key)
}

func TestLargeCopyHasOnlyTheState(t *testing.T) {
	slowtest.Only(t)
	m, archive, random := newModel(t, 1, 0), newModel(t, 1, 0), rand.NewChaCha8([32]byte{})
	m.writeWith(2)
	for i := range byte(60) {
		value := make([]byte, int(i%3)<<20)
		random.Read(value)
		m.commit(0, shard.Write{Key: []byte{'z', i}, Value: value})
	}
	m.commit(0, shard.Write{Key: []byte{'z'}, End: []byte{'z', 21}, Delete: true})
	m.commit(1, shard.Write{Key: []byte{'a'}, End: []byte{'z'}, Delete: true})
	m.round(m.w, time.Hour, true)
	if done, err := m.copyTo(archive.bucket, 2); err != nil || done.Bytes>>20 != 39 {
		t.Fatalf("%+v, %v", done, err)
	}
	m.checkCopy(archive, 2)
}

// mixCopies copies into a continuous backup, and starts a writer on a copy.
func mixCopies(t *testing.T) (copying, writing error) {
	m, archive := newModel(t, 1, 0), newModel(t, 1, 0)
	m.writeWith(3)
	_, err := m.copyTo(archive.bucket, 2)
	m.must(err)
	_, copying = m.copyTo(m.bucket, 2)
	archive.token = m.token + 1
	_, writing = NewWriter(t.Context(), archive.config())
	return copying, writing
}

func TestCopiesAndContinuousBackupsStayApart(t *testing.T) {
	copying, writing := mixCopies(t)
	wantText(t, copying, "has a continuous backup")
	wantText(t, writing, "another prefix")
}

func TestLatestClusterIsOnlyOneThatContinuesTheOthers(t *testing.T) {
	m := newModel(t, 1, 0)
	if _, err := FindLatest(t.Context(), m.bucket); !errors.Is(err, ErrUnused) {
		t.Fatal(err)
	}
	m.writeWith(2)
	cfg := m.config()
	cfg.Settings.Cluster = ring.ClusterID{2}
	cfg.Origin = func() *Origin {
		return &Origin{Cluster: modelCluster.String(), Millis: m.moments[1].Time.UnixMilli()}
	}
	next, err := NewWriter(t.Context(), cfg)
	m.must(err)
	for _, want := range []string{cfg.Settings.Cluster.String(), ""} {
		m.round(next, time.Hour, true)
		if got, err := FindLatest(t.Context(), m.bucket); err != nil || got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
		m.round(m.w, time.Hour, true) // the old cluster goes on, so that was a restore test
	}
	down := errors.New("down")
	m.bucket.Before = func(context.Context, string, string) error { return down }
	if _, err := FindLatest(t.Context(), m.bucket); !errors.Is(err, down) {
		t.Errorf("without the bucket: %v", err)
	}
}
