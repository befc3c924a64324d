//go:build linux && slow

package nemesis

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// damage is something that a disk may silently do to a file.
type damage struct {
	name  string
	files string // pattern in the data directory; the newest file that is not empty is damaged
	do    func(r *rand.Rand, b []byte) []byte
}

func flipBit(r *rand.Rand, b []byte) []byte {
	b = slices.Clone(b)
	for { // not in the room that is allocated in advance
		if bit := r.IntN(8 * len(b)); b[bit/8] != 0 {
			b[bit/8] ^= 1 << (bit % 8)
			return b
		}
	}
}

func zeroPage(r *rand.Rand, b []byte) []byte {
	b = slices.Clone(b)
	for {
		page := b[r.IntN(len(b)/4096+1)*4096:]
		if page = page[:min(len(page), 4096)]; !bytes.Equal(page, make([]byte, len(page))) {
			clear(page)
			return b
		}
	}
}

func cutOff(r *rand.Rand, b []byte) []byte {
	used := bytes.TrimRight(b, "\x00")
	return b[:r.IntN(len(used))]
}

var damages = []damage{
	{"bit flipped in the WAL", "db/*.log", flipBit},
	{"page of the WAL zeroed", "db/*.log", zeroPage},
	{"WAL cut off", "db/*.log", cutOff},
	{"bit flipped in a table", "db/*.sst", flipBit},
	{"table cut off", "db/*.sst", cutOff},
	{"bit flipped in the MANIFEST", "db/MANIFEST-*", flipBit},
	{"MANIFEST cut off", "db/MANIFEST-*", cutOff},
	{"bit flipped in the watermark", "WATERMARK", flipBit},
	{"watermark cut off", "WATERMARK", cutOff},
}

// TestDamage damages the files of a stopped node and starts it. The node must serve only correct
// data, and rebuild itself if it meets the damage.
func TestDamage(t *testing.T) {
	needsNemesis(t)
	c := startCluster(t, 3, 64)
	u := startUser(t, c)
	victim := c.nodes[2]
	u.more(8 * counters)
	for range rounds(1, 10) {
		for _, d := range damages {
			u.damage(victim, d)
		}
	}
	u.finish()
}

// damage applies one damage.
func (u *user) damage(victim *process, d damage) {
	t, c := u.t, u.c
	t.Helper()
	from := now()
	victim.kill(t)
	if err := os.RemoveAll(filepath.Join(victim.args[2], "REBUILDS")); err != nil { // a new disk
		t.Fatal(err)
	}
	path := newest(t, filepath.Join(victim.args[2], d.files))
	good, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	seed := rand.Uint64()
	bad := d.do(rand.New(rand.NewPCG(seed, 0)), good)
	if err := os.WriteFile(path, bad, 0o600); err != nil {
		t.Fatal(err)
	}
	what := fmt.Sprintf("%s (%s, seed %d, %d → %d bytes)", d.name, filepath.Base(path), seed,
		len(good), len(bad))
	victim.start(t)
	if victim.servesWithin(50 * time.Second) { // damage must last for 30 s
		u.more(4 * counters)
		pass(t, time.Second) // give it time to read and write its data
	} else if victim.Runs() {
		t.Errorf("%s: the node neither serves nor ends; see %s", what, victim.log)
	}
	u.fault("damage", from, nil)
	if !victim.Runs() {
		t.Fatalf("%s: the node has ended: %s", what, victim.lastWords(t))
	}

	log := victim.lines(t)
	remark(t, "%s: its replicas are rebuilt: %v", what,
		bytes.Contains(log, []byte("has lost what it had written")) ||
			bytes.Contains(log, []byte("is rebuilt from the other nodes")))
	c.waitWhole(t, time.Minute)
}

func newest(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(files)
	for _, f := range slices.Backward(files) {
		b, err := os.ReadFile(f)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
		if len(bytes.TrimRight(b, "\x00")) > 64 {
			return f
		}
	}
	t.Fatalf("there is no %s with anything in it", pattern)
	return ""
}

// lines returns what a process has logged since its last start.
func (p *process) lines(t *testing.T) []byte {
	t.Helper()
	b, err := os.ReadFile(p.log)
	if err != nil {
		t.Fatal(err)
	}
	return b[bytes.LastIndex(b, []byte("--- started at ")):]
}

func (p *process) lastWords(t *testing.T) string {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(string(p.lines(t))), "\n")
	return lines[len(lines)-1]
}
