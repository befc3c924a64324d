package backup

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/sweeptest"
)

// newHistory stores five hours of two writers, with a gap in the third. It deletes nothing.
func newHistory(t *testing.T) *model {
	m := newModel(t, 1, 0)
	m.write(40)
	for hour := range 5 {
		m.write(10)
		switch hour {
		case 2:
			m.commit(1)
			m.lost[1] = m.last(1)
		case 3:
			m.w = m.newWriter()
		}
		m.w.Full()
		m.must(m.workHour())
	}
	return m
}

// The answer is also a refusal. A restore point from before a gap must not stand in for it.
func TestFailedRequestChoosesNoOtherRestorePoint(t *testing.T) {
	t.Parallel()
	m := newHistory(t)
	at := func(d time.Duration) When { return When{time: epoch.Add(d)} }
	inGap := at(150 * time.Minute)
	wanted := []When{{}, {end: true}, {name: m.moments[3].Name}, at(270 * time.Minute), inGap}

	choose := func(from bucket.Bucket, w When, lenient bool) (string, error) {
		b, err := Choose(t.Context(), from, "")
		if err != nil {
			return "", err
		}
		if lenient {
			p, err := b.Salvage(t.Context(), w)
			if err != nil {
				return "", err
			}
			return fmt.Sprint(p.Name, p.Shards, p.Notes), nil
		}

		p, got, err := restore(t.Context(), b, w)
		if err != nil {
			return "", err
		}
		return fmt.Sprint(p.Name, p.Shards, p.Notes, m.differs(p, got)), nil
	}

	for _, w := range wanted {
		for _, lenient := range []bool{false, true} {
			want, refusal := choose(m.bucket, w, lenient)
			if (refusal != nil) != (w == inGap) {
				t.Fatalf("%+v: got %s, %v", w, want, refusal)
			}

			sweep(40, 10).Run(t, func(f *sweeptest.Fault) {
				_ = f.During(func() error {
					got, err := choose(f.Bucket(m.bucket), w, lenient)
					switch {
					case IsBucketError(err):
						return err
					case got != want || (err == nil) != (refusal == nil):
						t.Errorf("%+v: got %s, %v; want %s, %v", w, got, err, want, refusal)
					}
					return nil
				})
			})
		}
	}
}

func TestVerifyTakesNoFailedRequestForDamage(t *testing.T) {
	t.Parallel()
	m := newHistory(t)
	want, err := m.open().Verify(t.Context(), t.TempDir(), nil)
	if err != nil || len(want.Faults) > 0 || want.Compared != modelShards {
		t.Fatalf("%+v, %v", want, err)
	}

	sweep(5, 80).Run(t, func(f *sweeptest.Fault) {
		var got Report
		err := f.During(func() error {
			b, err := Choose(t.Context(), f.Bucket(m.bucket), "")
			if err == nil {
				got, err = b.Verify(t.Context(), t.TempDir(), nil)
			}
			return err
		})
		if len(got.Faults) > 0 || !IsBucketError(err) && fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

// sweepPruning prunes what fill stores. It may delete only the files that a healthy run deletes.
func sweepPruning(t *testing.T, least int, o PruneOptions, fill func() *model) {
	prune := func(from bucket.Bucket) error {
		b, err := Choose(t.Context(), from, "")
		if err == nil {
			_, err = b.Prune(t.Context(), o)
		}
		return err
	}
	healthy := fill()
	all := healthy.paths("", "")
	healthy.must(prune(healthy.bucket))
	kept := healthy.paths("", "")
	if len(kept) == len(all) {
		t.Fatal("nothing was deleted")
	}

	sweep(5, least).Run(t, func(f *sweeptest.Fault) {
		m := fill()
		failed := f.During(func() error { return prune(f.Bucket(m.bucket)) })
		r, err := m.open().Verify(t.Context(), t.TempDir(), nil)
		if err != nil || len(r.Faults) > 0 {
			t.Errorf("verify finds %+v, %v", r, err)
		}

		if failed != nil {
			m.must(prune(m.bucket))
		}
		if got := m.paths("", ""); !slices.Equal(got, kept) {
			t.Errorf("left are %q, want %q", got, kept)
		}
	})
}

func TestPruneKeepsWhatItCannotRead(t *testing.T) {
	t.Parallel()
	sweepPruning(t, 80, PruneOptions{Keep: time.Minute}, func() *model { return newHistory(t) })
}

func TestPruneOfCopiesKeepsWhatItCannotRead(t *testing.T) {
	t.Parallel()
	m := newHistory(t)
	archive := newModel(t, 1, 0)
	for _, i := range []int{3, 7, 9} {
		_, err := m.copyTo(archive.bucket, i)
		m.must(err)
	}

	sweepPruning(t, 30, PruneOptions{Keep: 90 * time.Minute, Copies: true}, func() *model {
		clone := newModel(t, 1, 0)
		for _, path := range archive.paths("", "") {
			b, err := archive.bucket.Get(t.Context(), path, 0, maxRead)
			m.must(errors.Join(err, clone.bucket.Put(t.Context(), path, b)))
		}
		return clone
	})
}

// Both the source and the target fail. The target has an earlier copy.
func TestCopyFailsOrIsExact(t *testing.T) {
	t.Parallel()
	m := newHistory(t)
	const earlier, later = 3, 9
	sweep(3, 50).Run(t, func(f *sweeptest.Fault) {
		archive := newModel(t, 1, 0)
		_, err := m.copyTo(archive.bucket, earlier)
		m.must(err)

		failed := f.During(func() error {
			b, err := Choose(t.Context(), f.Bucket(m.bucket), "")
			if err != nil {
				return err
			}
			p, err := b.Find(t.Context(), When{name: m.moments[later].Name})
			if err != nil {
				return err
			}
			to := f.Bucket(archive.bucket)
			_, err = p.CopyTo(t.Context(), to, CopyOptions{TempDir: t.TempDir()})
			return err
		})

		m.checkCopy(archive, earlier)
		if failed != nil {
			_, err := m.copyTo(archive.bucket, later)
			m.must(err)
		}
		m.checkCopy(archive, later)
	})
}
