package pace

import (
	"testing"

	"github.com/ringfence/ringfence/ring"
)

// sendWindow returns the bytes of each group that may leave now.
func sendWindow(s *Sender) map[ring.GroupID]int {
	sent := map[ring.GroupID]int{}
	for p, ok := s.Next(); ok; p, ok = s.Next() {
		sent[p.Group] += len(p.Data)
	}
	return sent
}

func acknowledgeAll(s *Sender) { s.Acknowledge(0, s.Mark(0).Position) }

func TestGroupsTakeTurns(t *testing.T) {
	var s Sender
	s.Push(Append{Group: 1}, 1, mebibyte)
	s.Push(Append{Group: 2}, 2, mebibyte)
	if sent := sendWindow(&s); sent[1] != firstWindow/2 || sent[2] != firstWindow/2 {
		t.Fatalf("sent %v", sent)
	}
	if s.Pass(1, 100) {
		t.Error("an append has passed one of its own group")
	}
	if !s.Pass(3, passBytes) || s.Pass(3, 100) {
		t.Error("exactly passBytes must pass a full window")
	}
	s.Push(Append{Group: 3}, 3, mebibyte[:100])
	acknowledgeAll(&s)
	if p, _ := s.Next(); p.Group != 3 {
		t.Errorf("group %d went before the small append", p.Group)
	}
}

func TestEntriesOnTheirWayAreNotSentAgain(t *testing.T) {
	for next, want := range map[Append][2]int{ // entries trimmed, and bytes that still wait
		{1, 2, 10, 12}: {2, 9}, {1, 2, 11, 15}: {1, 9}, {1, 2, 12, 15}: {0, 9},
		{1, 2, 20, 21}: {0, 9},
		{2, 2, 10, 12}: {0, 9}, {1, 2, 5, 12}: {0, 0}, {1, 3, 10, 12}: {0, 0},
	} {
		var s Sender
		s.Push(Append{1, 2, 10, 12}, 1, mebibyte[:9])
		if got := [2]int{s.Trim(next), int(s.Backlog())}; got != want {
			t.Errorf("%v: %v, want %v", next, got, want)
		}
		sendWindow(&s)
		if s.Trim(next) != want[0] {
			t.Errorf("%v: entries in flight do not count", next)
		}
		acknowledgeAll(&s)
		if s.Trim(next) != 0 {
			t.Errorf("%v: entries that may be lost cannot be sent again", next)
		}
	}
}

func TestFullBacklogRefusesItsCauseAndLeavesOneGap(t *testing.T) {
	var s Sender
	for i := 0; i < 1000 && s.Admit(1, 1<<20); i++ {
		s.Push(Append{Group: 1}, 1, mebibyte)
	}
	if s.Backlog() > maxBacklog || !s.Admit(2, 8<<20) {
		t.Fatalf("one group has taken %d bytes", s.Backlog())
	}
	for ; s.Backlog() > 0; acknowledgeAll(&s) {
		if s.Admit(1, 1) {
			t.Fatal("admitted an append behind the gap")
		}
		sendWindow(&s)
	}
	if !s.Admit(1, 1<<20) {
		t.Error("the group is refused for good")
	}
}

func TestAssemblerJoinsOnlyAllPiecesOfOneAppend(t *testing.T) {
	piece := func(g ring.GroupID, id, at uint64) Piece {
		return Piece{g, id, at, 3, []byte("abc")[at:][:1]}
	}
	a, b, c := piece(1, 7, 0), piece(1, 7, 1), piece(1, 7, 2)
	for name, test := range map[string]struct {
		pieces []Piece
		want   string
	}{
		"with another group":  {[]Piece{a, piece(2, 8, 0), b, c}, "abc"},
		"after a dropped one": {[]Piece{piece(1, 6, 0), a, b, c}, "abc"},
		"no beginning":        {[]Piece{b, c}, ""},
		"a gap":               {[]Piece{a, c, c}, ""},
		"of two appends":      {[]Piece{piece(1, 6, 0), b, c}, ""},
	} {
		var as Assembler
		got := ""
		for _, p := range test.pieces {
			got += string(as.Add(p))
		}
		as.Sweep()
		if got != test.want || as.Sweep() || as.bytes != 0 {
			t.Errorf("%s: got %q, and %d bytes stay", name, got, as.bytes)
		}
	}
}

func TestAssemblerAllocatesAnAppendOnce(t *testing.T) {
	const size, pieces = 32 << 10, 32
	var as Assembler
	data := make([]byte, size)
	allocations := testing.AllocsPerRun(5, func() {
		for i := range uint64(pieces) {
			whole := as.Add(Piece{1, 7, i * size, pieces * size, data})
			if (len(whole) == pieces*size) != (i == pieces-1) {
				t.Fatalf("piece %d gives %d bytes", i, len(whole))
			}
		}
	})
	if allocations > 4 || as.bytes != 0 {
		t.Errorf("%v allocations for %d pieces, and %d bytes stay", allocations, pieces, as.bytes)
	}
}

func TestAssemblerBoundsWhatFirstPiecesAnnounce(t *testing.T) {
	var as Assembler
	for g := range ring.GroupID(100) {
		as.Add(Piece{g, 7, 0, joinBytes, []byte("a")})
	}
	if as.bytes > maxPartial {
		t.Errorf("%d bytes are held", as.bytes)
	}
	if got := as.Add(Piece{0, 7, 1, 2, []byte("b")}); got != nil {
		t.Errorf("pieces that disagree on the length give %q", got)
	}
	as.Sweep()
	if as.Sweep() || as.bytes != 0 {
		t.Errorf("%d bytes stay", as.bytes)
	}
}
