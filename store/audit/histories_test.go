package audit

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/shard"
)

// logEntry is one entry of an artificial log.
type logEntry struct {
	index, term uint64
	c           shard.Command
	raw         []byte
	conf        bool
	epoch       ring.Epoch
}

// makeLog returns a log as changing owners leave it: batches in order, some of them lost or late,
// releases and configurations.
func makeLog(rng *rand.Rand, n int) []logEntry {
	var log []logEntry
	var f shard.Fence
	term := uint64(1)
	for i := uint64(2); len(log) < n; i++ {
		e := logEntry{index: i, term: term}
		switch k := rng.IntN(100); {
		case f.Token == 0 || f.Released || k < 2:
			term += uint64(rng.IntN(3))
			e.term = term
			a := shard.Acquire{Prev: f.Token, Term: term, Epoch: f.Epoch + ring.Epoch(rng.IntN(2)),
				Holder: shard.Holder{Replica: ring.ReplicaID(1 + rng.IntN(3)), Node: 7, Boot: 9}}
			if rng.IntN(5) == 0 {
				a.Prev++ // from a replica that does not know the current token
			}
			e.raw = shard.AppendAcquire(nil, a)
		case k < 3:
			e.raw = shard.AppendRelease(nil, f.Token, f.Seq+1)
		case k < 4:
			e.conf, e.epoch, e.raw = true, f.Epoch+1, []byte{byte(i)}
		case k < 8: // a stale one
			e.raw = shard.AppendWrite(shard.AppendBatchHead(nil, f.Token-1, f.Seq+1, 1),
				&shard.Write{Key: []byte("k"), Value: []byte("stale")})
		case k < 10:
			e.raw = shard.AppendWrite(shard.AppendBatchHead(nil, f.Token, f.Seq+2, 1),
				&shard.Write{Key: []byte("k"), Value: []byte("early")})
		case k < 12: // a new leader's first, empty entry
			log = append(log, e)
			continue
		default:
			e.raw = shard.AppendWrite(shard.AppendBatchHead(nil, f.Token, f.Seq+1,
				1+uint32(rng.IntN(3))), &shard.Write{Key: []byte("k"),
				Value: []byte(fmt.Sprint(i))})
		}
		if !e.conf {
			if err := shard.DecodeCommand(e.raw, &e.c); err != nil {
				panic(err)
			}
			f, _ = f.Step(i, e.term, &e.c)
		} else {
			f.Epoch = e.epoch
		}
		log = append(log, e)
	}
	return log
}

// follow records the log entries with indices in (after, to], a few at a time. It calls put with
// what must be stored.
func follow(h *shard.History, f shard.Fence, log []logEntry, after, to uint64,
	put func(*shard.HistoryChange)) shard.Fence {
	for i := range log {
		e := &log[i]
		if e.index <= after || e.index > to {
			continue
		}
		switch {
		case e.conf:
			h.Conf(e.index, e.term, e.raw, e.epoch, 1000+int64(e.index))
			f.Epoch = e.epoch
		case len(e.raw) > 0:
			next, v := f.Step(e.index, e.term, &e.c)
			h.Command(e.index, e.term, &e.c, e.raw, v, 1000+int64(e.index))
			f = next
		}
		if c := h.Take(e.index, f); c != nil && put != nil {
			put(c)
		}
	}
	return f
}

func openHistory(t *testing.T) *store.Engine {
	t.Helper()
	e, err := store.Open("data", store.Options{FS: vfs.NewMem(), CacheBytes: 1 << 20,
		MemTableBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := e.Close(); err != nil {
			t.Error(err)
		}
	})
	return e
}

// stored returns a put for follow, and a function that reads what it has stored.
func stored(t *testing.T, e *store.Engine, g ring.GroupID) func(*shard.HistoryChange) {
	return func(c *shard.HistoryChange) {
		b := e.NewBatch()
		defer b.Close()
		b.SetHistory(g, c)
		if err := b.Commit(false); err != nil {
			t.Fatal(err)
		}
	}
}

func readHistory(t *testing.T, e *store.Engine, g ring.GroupID,
	h *shard.History) shard.ReplicaHistory {
	t.Helper()
	r := shard.ReplicaHistory{Node: 1, Replica: ring.ReplicaID(g), Head: h.Head(),
		Recent: h.Recent()}
	var err error
	if r.Tenures, r.Checkpoints, err = e.HistoryRows(g, &r.Head); err != nil {
		t.Fatal(err)
	}
	return r
}

// Three replicas see one log. One sees it from the beginning, with restarts. One joins later with
// an empty history. One is filled by a snapshot of the first.
func TestHistoriesOfOneLogAgree(t *testing.T) {
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 1))
		n := 200 + rng.IntN(6000)
		log := makeLog(rng, n)
		last := log[len(log)-1].index
		e := openHistory(t)
		first := shard.NewHistory(1, shard.Fence{}, nil)
		var f shard.Fence
		at := uint64(1)
		for range 5 { // restarts: only the stored history and the log remain
			to := min(last, at+rng.Uint64N(uint64(n)))
			f = follow(first, f, log, at, to, stored(t, e, 1))
			if head, ok, err := e.HistoryHead(1); err != nil {
				t.Fatal(err)
			} else if ok {
				again := shard.ResumeHistory(head)
				if got := follow(again, head.Fence, log, head.Index, to, nil); got != f {
					t.Fatalf("seed %d: the fence is %+v, and was %+v", seed, got, f)
				}
				if a, b := again.Head(), first.Head(); !reflect.DeepEqual(a, b) {
					t.Fatalf("seed %d: found again as\n%+v, and was\n%+v", seed, a, b)
				}
				first = again
			}
			at = to
		}
		joins := at
		second := shard.NewHistory(joins, f, nil)
		head := first.Head()
		third := shard.NewHistory(joins, f, &head)
		follow(first, f, log, at, last, stored(t, e, 1))
		follow(second, f, log, joins, last, stored(t, e, 2))
		follow(third, f, log, joins, last-rng.Uint64N(30)*uint64(min(1, rng.IntN(2))),
			stored(t, e, 3))
		all := []shard.ReplicaHistory{readHistory(t, e, 1, first), readHistory(t, e, 2, second),
			readHistory(t, e, 3, third)}
		a := Histories(3, all)
		if len(a.Violations) > 0 {
			t.Fatalf("seed %d: %s", seed, strings.Join(a.Violations, "\n"))
		}
		if two := Histories(3, []shard.ReplicaHistory{all[0], all[2]}); two.Equal == 0 &&
			all[2].Head.Entries > 0 {
			t.Errorf("seed %d: nothing was compared: %+v", seed, two)
		}
		if a.From != max(1, reachOf(&all[0])) || a.Last != last {
			t.Errorf("seed %d: %+v", seed, a)
		}
	}
}

// If one byte of an entry, one entry or one verdict differs, the histories differ and the audit
// reports it.
func TestHistoriesOfTwoLogsDiffer(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 7))
	log := makeLog(rng, 5000)
	last := log[len(log)-1].index
	e := openHistory(t)
	good := shard.NewHistory(1, shard.Fence{}, nil)
	follow(good, shard.Fence{}, log, 1, last, stored(t, e, 1))
	want := readHistory(t, e, 1, good)
	for i := range 60 {
		g := ring.GroupID(10 + i)
		k := rng.IntN(len(log))
		for log[k].conf || log[k].c.Kind != shard.KindBatch || len(log[k].c.Writes) == 0 ||
			string(log[k].c.Writes[0].Value) == "stale" ||
			string(log[k].c.Writes[0].Value) == "early" {
			k = rng.IntN(len(log))
		}
		bad := append([]logEntry(nil), log...)
		switch i % 3 {
		case 0: // another value
			bad[k].raw = bytes.Replace(bad[k].raw, []byte("k"), []byte("K"), 1)
		case 1: // not applied
			bad[k].raw = nil
		case 2: // in another term, so it is another leader's entry
			bad[k].term++
		}
		h := shard.NewHistory(1, shard.Fence{}, nil)
		follow(h, shard.Fence{}, bad, 1, last, stored(t, e, g))
		got := readHistory(t, e, g, h)
		if a := Histories(1, []shard.ReplicaHistory{want, got}); len(a.Violations) == 0 {
			t.Errorf("entry %d changed (%d): not found", bad[k].index, i%3)
		}
	}
}

// If a broken fence accepts a command, the history records the right fault.
func TestHistoryIsAWitness(t *testing.T) {
	acquire := func(prev shard.Token, term uint64, epoch ring.Epoch) []byte {
		return shard.AppendAcquire(nil, shard.Acquire{Prev: prev, Term: term, Epoch: epoch,
			Holder: someone})
	}
	batch := func(tok shard.Token, seq uint64) []byte {
		return shard.AppendBatchHead(nil, tok, seq, 1)
	}
	for _, c := range []struct {
		want    shard.FaultKind
		entries [][]byte // at 2, 3, 4 …, all in term 5, all accepted
	}{
		{0, [][]byte{acquire(0, 5, 1), batch(2, 1), shard.AppendRelease(nil, 2, 2),
			acquire(2, 5, 1), batch(5, 1)}},
		{shard.FaultToken, [][]byte{acquire(0, 5, 1), batch(2, 1), acquire(2, 5, 1), batch(2, 2)}},
		{shard.FaultToken, [][]byte{acquire(0, 5, 1), acquire(2, 5, 1),
			shard.AppendRelease(nil, 2, 1)}},
		{shard.FaultReleased, [][]byte{acquire(0, 5, 1), shard.AppendRelease(nil, 2, 1),
			batch(2, 2)}},
		{shard.FaultSequence, [][]byte{acquire(0, 5, 1), batch(2, 1), batch(2, 3)}},
		{shard.FaultSequence, [][]byte{acquire(0, 5, 1), batch(2, 1), batch(2, 1)}},
		{shard.FaultEpoch, [][]byte{acquire(0, 5, 3), acquire(2, 5, 2)}},
		{shard.FaultTerm, [][]byte{acquire(0, 4, 1)}},
		{shard.FaultPrev, [][]byte{acquire(0, 5, 1), acquire(0, 5, 1)}},
	} {
		h := shard.NewHistory(1, shard.Fence{}, nil)
		for i, raw := range c.entries {
			var cmd shard.Command
			if err := shard.DecodeCommand(raw, &cmd); err != nil {
				t.Fatal(err)
			}
			h.Command(uint64(i+2), 5, &cmd, raw, shard.Accepted, 0)
		}
		h.Take(uint64(len(c.entries)+1), shard.Fence{})
		head := h.Head()
		if c.want == 0 {
			if head.Faulty != 0 {
				t.Errorf("%v in a good history", head.Faults)
			}
			continue
		}
		if len(head.Faults) == 0 || head.Faults[0].Kind != c.want {
			t.Errorf("%v: got %v", c.want, head.Faults)
			continue
		}
		if a := Histories(1,
			[]shard.ReplicaHistory{{Node: 1, Replica: 1, Head: head}}); len(a.Violations) == 0 ||
			!strings.Contains(a.Violations[0], c.want.String()) {
			t.Errorf("%v: the audit says %q", c.want, a.Violations)
		}
	}
	h := shard.NewHistory(1, shard.Fence{}, nil) // the number of faults is limited
	for i := range uint64(100) {
		raw := batch(77, 5)
		var cmd shard.Command
		if err := shard.DecodeCommand(raw, &cmd); err != nil {
			t.Fatal(err)
		}
		h.Command(i+2, 5, &cmd, raw, shard.Accepted, 0)
	}
	if head := h.Head(); len(head.Faults) != shard.HistoryFaults || head.Faulty != 100 {
		t.Errorf("%d faults kept of %d", len(head.Faults), head.Faulty)
	}
}

// tenureOf returns a correct tenure of n batches, one in each entry after its acquire.
var someone = shard.Holder{Replica: 1, Node: 2, Boot: 3}

func tenureOf(number uint64, token, prev shard.Token, n uint64) shard.Tenure {
	t := shard.Tenure{Number: number, Token: token, Prev: prev, Term: 3, Epoch: 4, Holder: someone,
		Seq: n, Batches: n, At: shard.Print{Index: uint64(token), Hash: 5}}
	if n > 0 {
		t.First, t.Last = uint64(token)+1, uint64(token)+n
	}
	return t
}

func TestAuditFindsBadHistories(t *testing.T) {
	good := func(node ring.NodeID) shard.ReplicaHistory {
		last := tenureOf(4, 40, 30, 3)
		return shard.ReplicaHistory{Node: node, Replica: ring.ReplicaID(node),
			Tenures: []shard.Tenure{tenureOf(1, 10, 0, 5), tenureOf(2, 20, 10, 0),
				tenureOf(3, 30, 20, 4)},
			Head: shard.HistoryHead{Index: 50, Since: 1, Origin: 1, Entries: 20,
				Now: shard.Print{Index: 43, Hash: 9}, Tenure: last, Ended: 3}}
	}
	for _, c := range []struct {
		name string
		want string // empty if nothing is wrong
		edit func(x, y *shard.ReplicaHistory)
	}{
		{"good", "", func(x, y *shard.ReplicaHistory) {}},
		{"one is behind", "", func(x, y *shard.ReplicaHistory) {
			y.Head.Tenure = y.Tenures[2]
			y.Tenures = y.Tenures[:2]
			y.Head.Ended = 2
			y.Head.Index = 36
			y.Head.Now = shard.Print{Index: 34, Hash: 8}
		}},
		{"one began later", "", func(x, y *shard.ReplicaHistory) {
			y.Tenures = nil
			y.Head.Ended = 0
			y.Head.Since = 42
			y.Head.Origin = 42
			y.Head.Tenure = shard.Tenure{Number: 1, Token: 40, Term: 3, Epoch: 4, Holder: someone,
				SeqFrom: 2, Seq: 3, Batches: 1, First: 43, Last: 43}
		}},
		{"interleaved on one", "interleave", func(x, y *shard.ReplicaHistory) {
			x.Tenures[0].Last = 33
			y.Tenures[0].Last = 33
		}},
		{"interleaved between two", "interleave", func(x, y *shard.ReplicaHistory) {
			y.Head.Tenure = y.Tenures[2]
			y.Tenures = y.Tenures[:2]
			y.Head.Ended = 2
			y.Head.Index = 45
			// Goes on under 30 when x is at 40.
			y.Head.Tenure.Seq, y.Head.Tenure.Batches, y.Head.Tenure.Last = 9, 9, 44
		}},
		{"two holders", "two holders", func(x, y *shard.ReplicaHistory) {
			y.Tenures[1].Holder.Node = 8
		}},
		{"two holders, by boot", "two holders", func(x, y *shard.ReplicaHistory) {
			y.Tenures[1].Holder.Boot++
		}},
		{"epochs going back", "epochs never go back", func(x, y *shard.ReplicaHistory) {
			x.Tenures[1].Epoch, y.Tenures[1].Epoch = 9, 9
		}},
		{"terms going back", "terms never go back", func(x, y *shard.ReplicaHistory) {
			x.Tenures[1].Term, y.Tenures[1].Term = 9, 9
		}},
		{"tokens going back", "tokens never go back", func(x, y *shard.ReplicaHistory) {
			x.Tenures[0].Token = 25
		}},
		{"acquired over another", "for the current one", func(x, y *shard.ReplicaHistory) {
			x.Tenures[2].Prev, y.Tenures[2].Prev = 10, 10
		}},
		{"gap in the sequence", "gap", func(x, y *shard.ReplicaHistory) {
			x.Tenures[0].Seq, y.Tenures[0].Seq = 6, 6
		}},
		{"a batch twice", "gap", func(x, y *shard.ReplicaHistory) {
			x.Tenures[0].Batches, y.Tenures[0].Batches = 6, 6
		}},
		{"a batch after the release", "after its release", func(x, y *shard.ReplicaHistory) {
			x.Tenures[0].Released, x.Tenures[0].Seq = 12, 6
		}},
		{"a batch before the acquire", "before its acquire", func(x, y *shard.ReplicaHistory) {
			x.Tenures[0].First = 9
		}},
		{"diverged in a tenure", "differ in what took effect before token 30",
			func(x, y *shard.ReplicaHistory) { y.Tenures[2].At.Hash++ }},
		{"diverged at the end", "differ in what took effect last",
			func(x, y *shard.ReplicaHistory) { y.Head.Now.Hash++ }},
		{"one saw an entry more", "differ in what took effect last",
			func(x, y *shard.ReplicaHistory) { y.Head.Now.Index++ }},
		{"diverged lately", "differ in what took effect lately", func(x, y *shard.ReplicaHistory) {
			y.Head.Index, y.Head.Now = 60, shard.Print{Index: 55, Hash: 3}
			x.Recent, y.Recent = []shard.Print{{Index: 42, Hash: 1}, {Index: 43, Hash: 2}},
				[]shard.Print{{Index: 43, Hash: 4}, {Index: 55, Hash: 3}}
		}},
		{"diverged in a window", "differ in what took effect from 1024 to 2047",
			func(x, y *shard.ReplicaHistory) {
				x.Checkpoints = []shard.Checkpoint{{Number: 1, Print: shard.Print{Index: 2000,
					Window: 1, Hash: 1}}}
				y.Checkpoints = []shard.Checkpoint{{Number: 1, Print: shard.Print{Index: 2000,
					Window: 1, Hash: 2}}}
			}},
		{"one did not see a token", "did not", func(x, y *shard.ReplicaHistory) {
			y.Tenures = []shard.Tenure{y.Tenures[0], y.Tenures[2]}
			y.Tenures[1].Number = 2
			y.Head.Tenure.Number, y.Head.Ended = 3, 2
		}},
		{"one began with an older fence",
			"begins after entry 42 with token 30: its fence went back",
			func(x, y *shard.ReplicaHistory) {
				y.Tenures = nil
				y.Head.Ended = 0
				y.Head.Since = 42
				y.Head.Origin = 42
				y.Head.Tenure = shard.Tenure{Number: 1, Token: 30, Term: 2, Epoch: 3,
					Holder:  someone,
					SeqFrom: 4, Seq: 4}
			}},
		{"one began without a fence", "begins after entry 42 with token 0",
			func(x, y *shard.ReplicaHistory) {
				y.Tenures = nil
				y.Head.Ended = 0
				y.Head.Since = 42
				y.Head.Origin = 42
				y.Head.Tenure = shard.Tenure{}
			}},
		{"one saw more under a token", "under token 30", func(x, y *shard.ReplicaHistory) {
			y.Tenures[2].Seq, y.Tenures[2].Batches, y.Tenures[2].Last = 5, 5, 35
		}},
		{"one refused what the other took", "under token 20", func(x, y *shard.ReplicaHistory) {
			y.Tenures[1].Refused = 1
		}},
		{"a row is missing", "rows are missing", func(x, y *shard.ReplicaHistory) {
			x.Tenures[2].Number = 7
		}},
		{"rows beyond the end", "the history ends at", func(x, y *shard.ReplicaHistory) {
			x.Head.Index, y.Head.Index = 41, 41
		}},
	} {
		x, y := good(1), good(2)
		c.edit(&x, &y)
		a := Histories(7, []shard.ReplicaHistory{x, y})
		switch {
		case c.want == "" && len(a.Violations) > 0:
			t.Errorf("%s: %q", c.name, a.Violations)
		case c.want != "" && !strings.Contains(strings.Join(a.Violations, "\n"), c.want):
			t.Errorf("%s: want %q, got %q", c.name, c.want, a.Violations)
		case c.want != "" && !strings.HasPrefix(a.Violations[0], "shard-6: "):
			t.Errorf("%s: the shard is not named: %q", c.name, a.Violations[0])
		}
	}
}

// The number of rows is limited, and the newest are kept.
func TestHistoryIsBounded(t *testing.T) {
	e := openHistory(t)
	h := shard.NewHistory(1, shard.Fence{}, nil)
	put := stored(t, e, 1)
	var f shard.Fence
	index := uint64(1)
	for range shard.HistoryTenures*2 + 10 {
		index++
		c := shard.Command{Kind: shard.KindAcquire, Acquire: shard.Acquire{Prev: f.Token, Term: 1,
			Holder: someone}}
		raw := shard.AppendAcquire(nil, c.Acquire)
		f, _ = f.Step(index, 1, &c)
		h.Command(index, 1, &c, raw, shard.Accepted, 0)
		put(h.Take(index, f))
	}
	r := readHistory(t, e, 1, h)
	if n := len(r.Tenures); n != shard.HistoryTenures {
		t.Fatalf("%d tenures are kept", n)
	}
	if from := reachOf(&r); from != uint64(r.Tenures[0].Token)-1 || from <= 1 {
		t.Errorf("it reaches back to %d", from)
	}
	if a := Histories(1, []shard.ReplicaHistory{r, r}); len(a.Violations) > 0 ||
		a.From != reachOf(&r) {
		t.Errorf("%+v", a)
	}
}

// FuzzAudit: an audit ends and does not panic, whatever the histories say.
func FuzzAudit(f *testing.F) {
	tenure := tenureOf(3, 30, 20, 4)
	head := shard.HistoryHead{Index: 50, Since: 1, Origin: 1, Entries: 9,
		Now: shard.Print{Index: 49, Hash: 3}, Tenure: tenureOf(4, 40, 30, 3), Ended: 3}
	f.Add(shard.AppendReplicaHistory(nil, &shard.ReplicaHistory{Node: 1, Replica: 2, Head: head,
		Tenures: []shard.Tenure{tenure, tenure}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if v, err := shard.DecodeReplicaHistory(b); err == nil {
			Histories(1, []shard.ReplicaHistory{v, v,
				{Node: 1, Replica: 1, Head: shard.HistoryHead{Index: 9, Tenure: tenure}}})
		}
	})
}
