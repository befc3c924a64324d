package exportfile

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"hash"
	"io"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// format is the newest form of a sealed export.
const format = 1

type begin struct {
	Export  string    `json:"export"`
	Format  int       `json:"format"`
	HasEnd  bool      `json:"has_end"`
	Version string    `json:"version"`
	Time    time.Time `json:"time"`
	// HeldSince is the start of the cluster's hold. Its expiries and Waits are of that time.
	HeldSince time.Time `json:"held_since,omitzero"`
}

type end struct {
	Export  string `json:"export"`
	Objects int    `json:"objects"`
	Lines   int    `json:"lines"` // between the first and the last
	SHA256  string `json:"sha256"`
	Gaps
}

// Gaps says what an export may lack.
type Gaps struct {
	Missing int `json:"missing,omitempty"`       // objects and shards that could not be exported
	Copied  int `json:"copied_shards,omitempty"` // shards that were read from a copy
}

// tally counts the lines of a sealed export.
type tally struct {
	sum            hash.Hash
	objects, lines int
}

func newTally(first []byte) *tally {
	t := &tally{sum: sha256.New()}
	t.hash(first)
	return t
}

func (t *tally) hash(line []byte) {
	t.sum.Write(line)
	t.sum.Write([]byte{'\n'})
}

func (t *tally) add(l *ops.Line) {
	t.hash(l.JSON)
	t.lines++
	if !l.Part {
		t.objects++
	}
}

func (t *tally) end(g Gaps) end {
	return end{"end", t.objects, t.lines, hex.EncodeToString(t.sum.Sum(nil)), g}
}

// Writer writes a sealed export.
type Writer struct {
	w     *bufio.Writer
	tally *tally
}

// NewWriter begins a sealed export. version is that of the program. heldSince may be zero.
func NewWriter(w io.Writer, version string, heldSince time.Time) *Writer {
	first, _ := json.Marshal(begin{"begin", format, true, version, // it has a JSON form
		time.Now().UTC().Truncate(time.Second), heldSince})
	out := &Writer{bufio.NewWriterSize(w, 64<<10), newTally(first)}
	_ = out.line(first) // the next write returns the same error
	return out
}

func (w *Writer) line(b []byte) error {
	_, _ = w.w.Write(b) // WriteByte returns the same error
	return w.w.WriteByte('\n')
}

// Write writes a line.
func (w *Writer) Write(l ops.Line) error {
	w.tally.add(&l)
	return w.line(l.JSON)
}

// End writes the last line.
func (w *Writer) End(g Gaps) error {
	last, err := json.Marshal(w.tally.end(g))
	return cmp.Or(err, w.line(last), w.w.Flush())
}
