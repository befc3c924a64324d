package quarantine

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/store/shard"
)

// played is one object's record while owners come and go. now is in seconds.
type played struct {
	token  shard.Token
	now    int64
	rec    Record
	stored bool
}

func (s *played) open(orphaned bool, program uint64) (died bool) {
	s.token++
	if s.stored {
		s.rec, died = s.rec.Found(orphaned, program, s.now*1000)
	}
	return died
}

func (s *played) begin() { s.rec, s.stored = s.rec.Begin(s.token, "Pay"), true }

func (s *played) end() {
	if s.rec, s.stored = s.rec.End(s.now * 1000); !s.stored {
		s.rec = Record{}
	}
}

// Each line is a step and what is known after it.
func TestScripts(t *testing.T) {
	for name, script := range map[string]string{
		"each quarantine is longer": `
			begin       runs
			died        quarantined 30 s
			after 27 s  quarantined 3 s
			after 3 s   runs
			begin       runs
			died        quarantined 60 s
			after 60 s  runs
			begin       runs
			died        quarantined 120 s`,
		"a death among others is spared once": `
			crowded     runs
			died        runs
			begin       runs
			end         runs
			crowded     runs
			died        quarantined 30 s`,
		"an object that was spared is forgotten": `
			crowded     runs
			died        runs
			after 600 s runs
			begin       runs
			end         forgotten`,
		"an event that ends clears its object": `
			begin       runs
			end         forgotten
			died        forgotten`,
		"a hand-over proves nothing, and shortens nothing": `
			begin       runs
			moved       runs
			begin       runs
			died        quarantined 30 s
			after 12 s  quarantined 18 s
			moved       quarantined 18 s`,
		"the death of an owner on which nothing ran": `
			begin       runs
			died        quarantined 30 s
			died        quarantined 30 s
			after 30 s  runs
			died        runs`,
		"harmless events in between do not shorten the quarantine": `
			begin       runs
			died        quarantined 30 s
			after 30 s  runs
			begin       runs
			end         runs
			begin       runs
			died        quarantined 60 s
			after 117 s runs
			begin       runs
			end         runs
			after 3 s   runs
			begin       runs
			end         forgotten`,
		"another build begins at once, on probation": `
			begin       runs
			died        quarantined 30 s
			deployed    runs
			begin       runs
			died        quarantined 60 s
			deployed    runs
			begin       runs
			end         forgotten`,
		"the clock of the next owner is behind": `
			begin       runs
			died        quarantined 30 s
			after -270000 s quarantined 270030 s
			moved       quarantined 30 s`,
	} {
		t.Run(name, func(t *testing.T) {
			s, program := &played{now: 1_800_000_000}, uint64(7)
			s.open(false, program)
			for _, line := range strings.Split(strings.TrimSpace(script), "\n") {
				f := strings.Fields(line)
				want := strings.Join(f[1:], " ")
				switch f[0] {
				case "begin":
					s.begin()
				case "crowded":
					s.begin()
					s.rec.Crowded = true
				case "end":
					s.end()
				case "died":
					s.open(true, program)
				case "moved":
					s.open(false, program)
				case "deployed":
					program++
					s.open(false, program)
				case "after":
					d, err := time.ParseDuration(f[1] + f[2])
					if err != nil {
						t.Fatal(err)
					}
					s.now += int64(d / time.Second)
					want = strings.Join(f[3:], " ")
				}
				if got := s.state(); got != want {
					t.Fatalf("%s: %s, want %s", strings.TrimSpace(line), got, want)
				}
			}
		})
	}
}

func (s *played) state() string {
	switch now := s.now * 1000; {
	case !s.stored:
		return "forgotten"
	case s.rec.Quarantined(now):
		return fmt.Sprintf("quarantined %d s", (s.rec.Until-now)/1000)
	}
	return "runs"
}

func TestQuarantineIsBounded(t *testing.T) {
	r := Record{Deaths: 254}
	for range 3 {
		r, _ = r.Begin(1, "Pay").Found(true, 0, 0)
	}
	if want := int64(30_000 << 8); r.Deaths != 255 || r.Until != want {
		t.Errorf("%d deaths, quarantined %d ms; want 255 and %d", r.Deaths, r.Until, want)
	}
}

func TestRecord(t *testing.T) {
	r := Record{Token: 1 << 40, Deaths: 3, Until: 1_800_000_000_000, Program: 1 << 63,
		Method: "Pay"}
	old := r
	r.Process, r.Outside, r.Excused = Process{7, 9}, true, 2
	b := r.Encode()
	if got, ok := Decode(append(b, "of a later version"...)); !ok || got != r {
		t.Errorf("%+v, %v; want %+v", got, ok, r)
	}
	if got, ok := Decode(b[:len(b)-9]); !ok || got != r {
		t.Errorf("as 0.2.0 writes it: %+v, %v; want %+v", got, ok, r)
	}
	b = b[:len(b)-27]
	if got, ok := Decode(b); !ok || got != old {
		t.Errorf("as 0.1.0 writes it: %+v, %v; want %+v", got, ok, old)
	}
	for i := range b {
		if _, ok := Decode(b[:i]); ok {
			t.Errorf("%d bytes of %d are accepted", i, len(b))
		}
	}
}

// The first events run alone. Later ones run side by side, until nobody waits.
func TestLimiter(t *testing.T) {
	var l Limiter
	most := 0
	for range 1000 {
		n := 0
		for ; l.Room(); n++ {
			l.Begin()
		}
		if most = max(most, n); most == 1 && l.ended >= 2*endedPerSlot || n > maxRunning {
			t.Fatalf("%d at a time after %d that ended", n, l.ended)
		}
		if l.ended < endedPerSlot && n != 1 {
			t.Fatalf("%d at a time after %d", n, l.ended)
		}
		for range n {
			l.End(true)
		}
	}
	if most != maxRunning {
		t.Errorf("at most %d at a time", most)
	}
	l.Begin()
	l.End(false)
	l.Begin()
	if l.Room() {
		t.Error("a second event may begin after a pause")
	}
}
