package backup

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/bucket/s3test"
	"github.com/ringfence/ringfence/store/backup/internal/transfer"
)

var errBucketBusy = transfer.MarkTemporary(errors.New("slow down"))

// failBucketFor makes all requests fail from now on, for some time.
func failBucketFor(b *bucket.Memory, outage time.Duration, err error) {
	end := time.Now().Add(outage)
	b.Before = func(context.Context, string, string) error {
		if time.Now().Before(end) {
			return err
		}
		return nil
	}
}

func newModelWithRounds(t *testing.T, rounds int) *model {
	m := newModel(t, 1, 0)
	m.round(m.w, 0, true)
	m.storeBases(m.w)
	for range rounds {
		m.write(5)
		m.round(m.w, time.Second, true)
	}
	return m
}

func TestOnlyTemporaryErrorsAreRepeated(t *testing.T) {
	for _, c := range []struct {
		err           error
		outage, waits time.Duration
	}{
		{errBucketBusy, 4 * time.Minute, 4 * time.Minute},
		{errBucketBusy, time.Hour, retryTime},
		{errors.New("wrong key"), time.Hour, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, began, reported := bucket.NewMemory(), time.Now(), false
			failBucketFor(b, c.outage, c.err)
			_, err := Clusters(WithRetryReport(t.Context(), func(Retry) { reported = true }), b)
			if waited := time.Since(began); waited.Truncate(maxPause) != c.waits ||
				IsBucketError(err) != (c.waits < c.outage) || reported != (c.waits > 0) {
				t.Errorf("%+v: %v after %v; reported: %t", c, err, waited, reported)
			}
		})
	}
}

func TestWriterReportsTemporaryErrorsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, 1, 0)
		failBucketFor(m.bucket, time.Millisecond, errBucketBusy)
		if err := Sees(t.Context(), m.bucket, "a"); !errors.Is(err, errBucketBusy) {
			t.Errorf("Sees: %v", err)
		}
		m.round(m.w, 0, true)
		if len(m.errors) != 1 {
			t.Errorf("the writer reported %v", m.errors)
		}
	})
}

func TestUploadOutlastsAProxyThatHidesProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bucket.NewMemory()
		b.Before = func(ctx context.Context, _, _ string) error {
			return transfer.MarkTemporary(sleep.For(ctx, time.Minute))
		}
		if err := (files{bucket: b}).put(t.Context(), "a", make([]byte, 1<<20)); err != nil {
			t.Error(err)
		}
	})
}

// putOverFile stores "same" in a write-once bucket that already has a file of that name.
func putOverFile(t *testing.T, there string) error {
	b := bucket.NewMemory()
	if err := b.Put(t.Context(), "a", []byte(there)); err != nil {
		t.Fatal(err)
	}
	s := s3test.Serve(t, b)
	s.SetFaults(s3test.Nth("put", 1, s3test.Deny))
	return files{bucket: s.Bucket()}.put(t.Context(), "a", []byte("same"))
}

func TestRefusedFileCountsOnlyWithTheSameBytes(t *testing.T) {
	for _, there := range []string{"same", "some", "sam", "same and more"} {
		if err := putOverFile(t, there); (err == nil) != (there == "same") {
			t.Errorf("over %q: %v", there, err)
		}
	}
}

func TestBrokenDownloadIsContinued(t *testing.T) {
	s := s3test.Serve(t, bucket.NewMemory())
	b := s.Bucket()
	if err := b.Put(t.Context(), "a", []byte("0123456789")); err != nil {
		t.Fatal(err)
	}
	s.SetFaults(s3test.Nth("get", 1, s3test.Cut))
	if got, err := b.Get(t.Context(), "a", 2, 6); string(got) != "234567" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestUnreachableBucketIsNoDamage(t *testing.T) {
	m := newModelWithRounds(t, 3)
	for good := 0; ; good++ { // the bucket fails after each request in turn
		m.bucket.Before = nil
		b, left := m.open(), good
		m.bucket.Before = func(context.Context, string, string) error {
			m.mu.Lock()
			defer m.mu.Unlock()
			if left--; left < 0 {
				return errors.New("no route")
			}
			return nil
		}
		r, err := b.Verify(t.Context(), t.TempDir(), nil)
		if len(r.Faults) > 0 || err != nil && !IsBucketError(err) {
			t.Fatalf("after %d requests: %q, %v", good, r.Faults, err)
		}
		if left >= 0 {
			break
		}
	}
	m.bucket.Before = nil
	b := m.open()
	for _, path := range m.paths("", "") {
		m.change(path, remove)
	}
	if r, err := b.Verify(t.Context(), t.TempDir(), nil); len(r.Faults) > 0 || !IsBucketError(err) {
		t.Errorf("without the mount: %q, %v", r.Faults, err)
	}
}

// Under .ci/with-s3, the server is SeaweedFS.
func TestRestoreWhileATenthOfRequestsFail(t *testing.T) {
	slowtest.Step(t, "s3")
	var s *s3test.Server
	if endpoint := os.Getenv("RINGFENCE_TEST_S3"); endpoint != "" {
		s = s3test.Proxy(t, endpoint)
	} else {
		s = s3test.Serve(t, bucket.NewMemory())
	}
	m, ctx, remote := newModelWithRounds(t, 200), t.Context(), s.Bucket()
	_, err := Clusters(ctx, remote)
	m.must(err)
	random := rand.New(rand.NewPCG(1, 1))
	faults := []s3test.Fault{s3test.SlowDown, s3test.NoRoute, s3test.Drop, s3test.Cut,
		s3test.LoseAnswer, s3test.LateError, s3test.WebPage, s3test.Blank}
	s.SetFaults(func(s3test.Request) s3test.Fault {
		if n := random.IntN(8 * len(faults)); n < len(faults) {
			return faults[n]
		}
		return s3test.None
	})
	paths := m.paths("", "")
	m.must(forEach(ctx, len(paths), func(ctx context.Context, i int) error {
		data, err := m.bucket.Get(ctx, paths[i], 0, maxRead)
		return errors.Join(err, files{bucket: remote}.put(ctx, paths[i], data))
	}))
	t.Logf("upload: %+v", s.TakeCounts())

	b, err := Open(ctx, remote, modelCluster)
	m.must(err)
	p, got, err := restore(ctx, b, When{})
	m.must(err)
	m.must(m.differs(p, got))
	if want := m.w.State().Moment; p.Name != want.Name {
		t.Errorf("restored %v, want %v", p.Moment, want)
	}
	t.Logf("restore: %+v", s.TakeCounts())
	if r, err := b.Verify(ctx, t.TempDir(), nil); err != nil || len(r.Faults)+len(r.Notes) > 0 {
		t.Errorf("verify: %+v, %v", r, err)
	}
}
