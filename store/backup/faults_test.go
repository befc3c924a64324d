package backup

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

// twoBases returns a backup of 12 moments, an hour apart. Each shard has a base at the first file
// and one at the seventh.
func twoBases(t testing.TB) *model {
	m := newModel(t, 1, 0)
	for i := range 12 {
		m.write(60)
		m.round(m.w, time.Hour, true)
		if i%6 == 0 {
			m.storeBases(m.w)
		}
	}
	if n := len(m.paths("", "/index")); n != 2*modelShards {
		t.Fatalf("%d bases", n)
	}
	return m
}

func (m *model) logFile(number int) string { return m.paths("", "/log/")[number-1] }

func (m *model) baseFile(number uint64, name string) string {
	return baseDir(modelCluster, 1, Name{1, number}) + "/" + name
}

func wantText(t *testing.T, got any, parts ...string) {
	t.Helper()
	var text string
	switch got := got.(type) {
	case error:
		text = got.Error()
	case []string:
		text = strings.Join(got, "\n")
	}
	for _, p := range parts {
		if !strings.Contains(text, p) {
			t.Errorf("%q lacks %q", text, p)
		}
	}
}

var damages = map[string]func([]byte) []byte{
	"missing": remove,
	"empty":   func([]byte) []byte { return []byte{} },
	"halved":  func(b []byte) []byte { return b[:len(b)/2] },
	"cut":     func(b []byte) []byte { return b[:len(b)-1] },
	"header":  func(b []byte) []byte { b[lead+9] ^= 4; return b },
	"length":  func(b []byte) []byte { b[lead-4] = 0xff; return b },
	"end":     flipLast,
}

func TestFaultyLogFileNamesTheMomentThatWorks(t *testing.T) {
	for name, damage := range damages {
		for _, number := range []int{10, 12} {
			if name == "missing" && number == 12 {
				continue // nothing shows that it was there
			}
			m := twoBases(t)
			path := m.logFile(number)
			m.change(path, damage)
			_, _, err := restore(t.Context(), m.open(), When{})
			wantText(t, err, path, "--at "+m.moments[number-2].Name.String())
			r, err := m.open().Verify(t.Context(), t.TempDir(), nil)
			m.must(err)
			wantText(t, r.Faults, path)
		}
	}
}

func TestOlderBaseReplacesFaultyOne(t *testing.T) {
	slowtest.Only(t)
	for _, damage := range damages {
		for _, file := range []string{indexName, partName(0)} {
			m := twoBases(t)
			m.change(m.baseFile(7, file), damage)
			p, got, err := restore(t.Context(), m.open(), When{})
			m.must(err)
			m.must(m.differs(p, got))
			wantText(t, p.Notes, m.baseFile(7, file))
			r, err := m.open().Verify(t.Context(), t.TempDir(), nil)
			m.must(err)
			wantText(t, r.Faults, m.baseFile(7, file))

			m.change(m.baseFile(1, file), damage)
			_, _, err = restore(t.Context(), m.open(), When{})
			wantText(t, err, "/base/0001/", "has no usable restore point")
			p, err = m.open().Salvage(t.Context(), When{})
			m.must(err)
			if p.Shards[0].Missing || !p.Shards[1].Missing {
				t.Errorf("%+v", p.Shards)
			}
		}
	}
}

func TestFilesThatDoNotBelong(t *testing.T) {
	content := func(m *model, path string) func([]byte) []byte {
		b, err := m.bucket.Get(t.Context(), path, 0, maxRead)
		m.must(err)
		return func([]byte) []byte { return b }
	}
	foreign, err := (&header{Settings: Settings{ring.ClusterID{2}, 3, 3, "lan"}}).encode(nil)
	if err != nil {
		t.Fatal(err)
	}
	for want, damage := range map[string]func(*model) func([]byte) []byte{
		"was renamed": func(m *model) func([]byte) []byte { return content(m, m.logFile(9)) },
		"belongs to another cluster": func(*model) func([]byte) []byte {
			return func([]byte) []byte { return foreign }
		},
		"use a newer build": func(*model) func([]byte) []byte {
			return func(b []byte) []byte { b[len(magic)]++; return b }
		},
		"does not fit": func(m *model) func([]byte) []byte { // of a copy that went another way
			twin := newModel(t, 2, 0)
			for range 10 {
				twin.write(5)
				twin.round(twin.w, time.Hour, true)
			}
			return content(twin, m.logFile(10))
		},
	} {
		m := twoBases(t)
		m.change(m.logFile(10), damage(m))
		_, _, err := restore(t.Context(), m.open(), When{})
		wantText(t, err, want, m.logFile(10))
	}
}

func TestWhen(t *testing.T) {
	m := twoBases(t)
	m.write(9)
	m.lost[2] = m.last(2)
	m.round(m.w, time.Hour, true) // 13 follows a gap
	m.write(9)
	m.round(m.w, time.Hour, true)
	find := func(when string) (*Point, error) {
		w, err := ParseWhen(when, epoch.Add(m.now))
		if err != nil {
			return nil, err
		}
		return m.open().Find(t.Context(), w)
	}
	p, err := find("")
	m.must(err)
	if p.Name.Number != 12 {
		t.Errorf("the newest moment before the base is %v", p.Moment)
	}
	wantText(t, p.Notes, "shard 2 has no base")
	if p, err = find("end"); err != nil || p.IsMoment || p.Shards[2].Index != m.moments[11].at[2] ||
		p.Shards[0].Index != m.last(0) {
		t.Errorf("the end is %+v, %v", p, err)
	}
	m.storeBases(m.w)
	m.round(m.w, time.Hour, false)
	for when, number := range map[string]uint64{"": 14, "0s": 14, "1h": 14, "1-3": 3, "0.5d": 3,
		m.moments[4].Name.String() + "\r\n": 5, "2026-01-01T05:59:59Z": 5, "-12h": 3,
		"3h ago": 12, "4 H": 11,
		"2026-01-01 07:00:00+01:00": 6, "2026-01-01t01:00:00z": 1} {
		if p, err := find(when); err != nil || p.Name.Number != number {
			t.Errorf("%q: %+v, %v; want number %d", when, p, err, number)
		}
	}
	const spans = "from 0000000001-0000000001 (2026-01-01T01:00:00.000Z) to 0000000001-0000000012"
	for when, want := range map[string][]string{
		"2h30m": {"gap", spans}, "90m": {"gap", spans}, "1d": {"too old", spans},
		"2027-01-01T00:00:00Z": {"future", spans}, "7-7": {"no restore point 0000000007", spans},
		"1-15": {"does not end at a restore point"}, "yesterday": {"want a name"},
		"2026-01-01T05:00:00": {"with its zone"}, "2026-01-01": {"with its zone"},
		"1e99d": {"want a name"}, "nand": {"want a name"},
	} {
		_, err := find(when)
		wantText(t, err, want...)
	}
}

func TestChooseCluster(t *testing.T) {
	m := twoBases(t)
	other := ring.ClusterID{0xab}
	m.must(m.bucket.Put(t.Context(), other.String()+"/x", nil))
	for cluster, want := range map[string]string{"": "2 clusters", "ff": "no backup of cluster"} {
		_, err := Choose(t.Context(), m.bucket, cluster)
		wantText(t, err, want, other.String(), modelCluster.String()+", last written 2026-01-01T12")
	}
	_, err := Choose(t.Context(), m.bucket, "01")
	m.must(err)
}

func TestSelection(t *testing.T) {
	m := twoBases(t)
	p, err := m.open().Find(t.Context(), When{})
	m.must(err)
	got, want := state{}, state{}
	sel := Selection{Shards: []ring.ShardID{2},
		Keys: []shard.ObjectRange{{Start: []byte("c"), End: []byte("h")}}}
	m.must(p.Replay(t.Context(), sel, func(s ring.ShardID, ws []shard.Write) error {
		got.apply(ws)
		return nil
	}))
	for k, v := range m.states[2][m.last(2)] {
		if k >= "c" && k < "h" {
			want[k] = v
		}
	}
	m.states[2][m.last(2)] = want
	if len(want) == 0 {
		t.Fatal("the range is empty")
	}
	m.must(m.differs(p, []state{m.states[0][m.last(0)], m.states[1][m.last(1)], got}))
}

func TestVerifyDoesNotBlameTheBackupForItsTemporaryDirectory(t *testing.T) {
	r, err := twoBases(t).open().Verify(t.Context(), t.TempDir()+"/missing", nil)
	if !errors.Is(err, ErrTempDir) || len(r.Faults) > 0 {
		t.Fatalf("%+v, %v", r, err)
	}
}

func TestVerifyComparesBases(t *testing.T) {
	m := twoBases(t)
	r, err := m.open().Verify(t.Context(), t.TempDir(), nil)
	if err != nil || len(r.Faults)+len(r.Notes) > 0 || r.Compared != modelShards ||
		r.Files != len(m.paths("", "")) {
		t.Fatalf("%+v, %v", r, err)
	}
	m.commit(1, shard.Write{Key: []byte("z"), Value: []byte("not in the log")})
	m.logs[1][m.last(1)] = nil
	m.round(m.w, time.Hour, true)
	m.storeBases(m.w)
	r, err = m.open().Verify(t.Context(), t.TempDir(), nil)
	m.must(err)
	wantText(t, r.Faults, "/base/0001/", "lead to different states")
}

func TestRetentionDeletes(t *testing.T) {
	m := newModel(t, 1, 2*time.Hour)
	m.round(m.w, 0, true)
	stale := m.w
	m.w = m.newWriter()
	m.round(stale, time.Second, true)
	m.storeBases(stale)
	for hour := range 30 {
		m.write(200)
		m.round(m.w, time.Hour, true)
		m.storeBases(m.w)
		m.must(m.w.Tidy(t.Context()))
		if left := len(m.paths("", "/0000000001")); (left > 0) != (hour < 24) {
			t.Fatalf("after %d hours the first writer has %d files", hour+1, left)
		}
	}
	sum, err := m.open().Summary(t.Context())
	m.must(err)
	if len(sum.Spans) != 1 || sum.Spans[0].Last.Time.Sub(sum.Spans[0].First.Time) != 4*time.Hour ||
		sum.Files != 5*(1+2*modelShards) {
		t.Errorf("%+v", sum)
	}
}

func TestWriterMendsLostFiles(t *testing.T) {
	for _, lost := range []string{"/log/0000000001/0000000/0000000009", "/base/0002/", "/000000",
		""} {
		m := twoBases(t)
		for _, path := range m.paths("", lost) {
			m.change(path, remove)
		}
		wantText(t, m.w.Tidy(t.Context()), "need a new base")
		if m.w.State().Lacking == 0 {
			t.Errorf("without %q the writer holds the moment to be restorable", lost)
		}
		m.round(m.w, time.Second, true)
		m.storeBases(m.w)
		p, got, err := restore(t.Context(), m.open(), When{})
		m.must(err)
		if p.Name.Number != 13 {
			t.Errorf("without %q: %v", lost, p.Moment)
		}
		m.must(m.differs(p, got))
		m.must(m.w.Tidy(t.Context()))
	}
}

func TestWriterLeavesACopysFilesAlone(t *testing.T) {
	m := twoBases(t)
	first := m.w
	if _, err := NewWriter(t.Context(), m.config()); !errors.Is(err, ErrTaken) {
		t.Errorf("a second writer with the same token: %v", err)
	}
	m.w = m.newWriter()
	m.round(m.w, time.Second, true)
	before := m.paths("", "")
	wantText(t, first.Tidy(t.Context()), "another prefix")
	_, err := first.Append(t.Context(), Round{Force: true})
	if !errors.Is(err, ErrTaken) || !slices.Equal(before, m.paths("", "")) {
		t.Errorf("the writer goes on: %v", err)
	}
}

func TestIdleWriterStoresOneFileAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, 1, 0)
		m.round(m.w, 0, true)
		m.storeBases(m.w)
		r := Round{IsMoment: true}
		for range 90 {
			time.Sleep(2 * time.Second)
			r.Time = time.Now()
			if reached, err := m.w.Append(t.Context(), r); !reached || err != nil {
				t.Fatal(reached, err)
			}
		}
		if files := m.paths("", "/log/"); len(files) != 4 {
			t.Errorf("%q", files)
		}
	})
}

func TestFailedPutIsRepeatedUnderItsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, 1, 0)
		var names []string
		m.bucket.Before = func(ctx context.Context, op, name string) error {
			if names = append(names, name); len(names) < 3 {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		m.round(m.w, 0, true)
		if len(names) != 3 || len(slices.Compact(names)) != 1 || len(m.errors) != 2 {
			t.Errorf("%q, %v", names, m.errors)
		}
	})
}

func TestLargeRoundTakesSeveralFiles(t *testing.T) {
	slowtest.Only(t)
	m := newModel(t, 1, 0)
	m.round(m.w, 0, true)
	m.storeBases(m.w)
	random := rand.NewChaCha8([32]byte{})
	for i := range 80 {
		v := make([]byte, 1<<20)
		_, _ = random.Read(v) // it cannot fail
		m.commit(0, shard.Write{Key: []byte{byte(i + 1)}, Value: v})
	}
	m.round(m.w, 2*time.Hour, true)
	m.storeBases(m.w)
	r, err := m.open().Verify(t.Context(), t.TempDir(), nil)
	if logs, parts := m.paths("", "/log/"), m.paths("", "0000000003/0"); len(logs) != 3 ||
		len(parts) != 6 || err != nil || len(r.Faults) > 0 || r.Compared != 1 {
		t.Fatalf("%q, %q, %+v, %v", logs, parts, r, err)
	}
	p, got, err := restore(t.Context(), m.open(), When{})
	m.must(err)
	if m.differs(p, got) != nil {
		t.Error("the state differs")
	}
}

// TestWriterNoticesAnotherDirectory: a mount goes, and comes back.
func TestWriterNoticesAnotherDirectory(t *testing.T) {
	m := twoBases(t)
	away := map[string][]byte{}
	for range 2 {
		back := away
		away = map[string][]byte{}
		for _, path := range m.paths("", "") {
			m.change(path, func(b []byte) []byte { away[path] = b; return nil })
		}
		for path, b := range back {
			m.must(m.bucket.Put(t.Context(), path, b))
		}
		m.write(9)
		m.round(m.w, time.Second, true)
		if m.w.State().Lacking != modelShards {
			t.Fatalf("the writer holds the moment to be restorable: %+v", m.w.State())
		}
		wantText(t, m.errors[len(m.errors)-1], "is missing", "new base")
		m.storeBases(m.w)
		p, got, err := restore(t.Context(), m.open(), When{name: m.w.State().Moment.Name})
		m.must(err)
		m.must(m.differs(p, got))
	}
}

func TestBaseThatBeganBeforeALossDoesNotCount(t *testing.T) {
	m := newModel(t, 1, 0)
	m.round(m.w, 0, true)
	m.onPage = func() {
		m.round(m.w, time.Second, true)
		m.change(m.logFile(2), remove)
		m.round(m.w, time.Second, true)
	}
	m.must(m.w.StoreBase(t.Context(), 0))
	if m.w.State().Lacking != modelShards {
		t.Errorf("%+v", m.w.State())
	}
}

func TestTimeWithoutMomentsGetsANote(t *testing.T) {
	m := twoBases(t)
	for after, notes := range map[time.Duration]int{70 * time.Second: 0, 30 * time.Minute: 1} {
		p, err := m.open().Find(t.Context(), When{time: m.moments[3].Time.Add(after)})
		m.must(err)
		if len(p.Notes) != notes {
			t.Errorf("%v after a moment: %q", after, p.Notes)
		}
	}
}

func TestURLOfOneCluster(t *testing.T) {
	m := newModel(t, 1, 0)
	m.must(m.bucket.Put(t.Context(), "renamed/log/x", nil))
	_, err := Choose(t.Context(), m.bucket, "")
	wantText(t, err, `"renamed"`, "its cluster's ID")
	m.must(m.bucket.Put(t.Context(), "log/x", nil))
	_, err = Choose(t.Context(), m.bucket, "")
	wantText(t, err, "leave out the last part")
}

func TestVerifyNamesHolesThatMatter(t *testing.T) {
	verify := func(m *model) []string {
		r, err := m.open().Verify(t.Context(), t.TempDir(), nil)
		m.must(err)
		return r.Faults
	}
	m := twoBases(t)
	logs := m.paths("", "/log/")
	for _, path := range logs[:3] {
		m.change(path, remove)
	}
	if faults := verify(m); len(faults) != 1 {
		t.Errorf("without the first three files: %q", faults)
	} else {
		wantText(t, faults, logs[2], "the 2 before it")
	}

	m = twoBases(t) // retention was interrupted
	for _, path := range append(m.paths("", "-0000000001/"), logs[3]) {
		m.change(path, remove)
	}
	if faults := verify(m); len(faults) > 0 {
		t.Errorf("with a hole that no base leads over: %q", faults)
	}
}
