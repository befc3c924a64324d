package exportfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/saved"
)

// Summary is what a Reader has found so far.
type Summary struct {
	Objects int
	Sealed  bool      // it has met the first or the last line of a sealed export
	Plain   bool      // it has met lines that no seal covers
	Dump    bool      // it has met a line that must be converted
	Time    time.Time // when the oldest sealed export began, or its cluster's hold
	Gaps
}

// Reader reads an export, or several that were joined.
type Reader struct {
	Summary
	// Thorough also checks the data of each line, as a node does.
	Thorough bool

	in    io.Reader
	lines *lineReader
	seal  *tally   // nil outside of a sealed export
	began int      // the line at which seal began
	last  ops.Line // without its JSON
}

// NewReader returns a reader of the export in r, which may be compressed with gzip.
func NewReader(r io.Reader) *Reader { return &Reader{in: r} }

// Lines returns the lines of the objects. If the file is cut or damaged, they end with an error
// that names the line. Only the end shows that a sealed export is whole: read it twice.
func (r *Reader) Lines() iter.Seq2[ops.Line, error] {
	return func(yield func(ops.Line, error) bool) {
		var err error
		r.lines, err = newLineReader(r.in, 0)
		for err == nil {
			var l ops.Line
			if l, err = r.next(); err == nil && !yield(l, nil) {
				return
			}
		}
		if err == io.EOF {
			err = r.checkEnd()
		}
		if err != nil {
			yield(ops.Line{}, err)
		}
	}
}

func (r *Reader) next() (ops.Line, error) {
	for {
		text, err := r.lines.next()
		if err != nil {
			return ops.Line{}, err
		}
		l, err := ops.ParseLine(r.lines.number, text)
		if err == nil && codec.CheckText(text) == nil {
			return l, r.add(&l)
		}
		var mark struct{ Export string }
		if json.Unmarshal(text, &mark) != nil || mark.Export != "begin" && mark.Export != "end" {
			return l, r.explain(text, err)
		}
		r.Sealed = true
		if err := r.checkObjectEnded(); err != nil {
			return l, err
		}
		r.last = (ops.Line{})
		if mark.Export == "begin" {
			err = r.begin(text)
		} else {
			err = r.end(text)
		}
		if err != nil {
			return l, err
		}
	}
}

// add checks that a line belongs after the one before.
func (r *Reader) add(l *ops.Line) error {
	if !l.Part || l.Object != r.last.Object {
		if err := r.checkObjectEnded(); err != nil {
			return err
		}
		if l.Part {
			return fmt.Errorf("line %d continues object %.200q, "+
				"but the line before it belongs to a different object: "+
				"lines are missing or out of order%s", l.Number, l.Object, useAnother)
		}
		r.Objects++
	}
	l.Dump = l.Dump || l.Part && r.last.Dump
	r.Dump = r.Dump || l.Dump
	if r.Thorough && !l.Dump {
		e, err := ops.DecodeExported(l.JSON)
		if err == nil {
			_, err = e.Content()
		}
		if err != nil {
			return fmt.Errorf("line %d is not part of an export: %w", l.Number, err)
		}
	}
	if r.seal != nil {
		r.seal.add(l)
	} else {
		r.Plain = true
	}
	r.last = *l
	r.last.JSON = nil
	return nil
}

func (r *Reader) checkObjectEnded() error {
	if !r.last.Continues {
		return nil
	}
	return fmt.Errorf("object %.200q is not complete after line %d: "+
		"the file is truncated, or lines are missing%s", r.last.Object, r.last.Number, useAnother)
}

func (r *Reader) begin(text []byte) error {
	if r.seal != nil {
		return r.noEnd(r.lines.number - 1)
	}
	var b begin
	if err := json.Unmarshal(text, &b); err != nil {
		return fmt.Errorf("line %d is damaged: %w%s", r.lines.number, err, useAnother)
	}
	if b.Format != format {
		return fmt.Errorf("line %d: the export has format %d, and this program reads format %d; "+
			"import it with the version that wrote it, %.40q", r.lines.number, b.Format, format,
			b.Version)
	}
	if !b.HeldSince.IsZero() {
		b.Time = b.HeldSince
	}
	if r.Time.IsZero() || b.Time.Before(r.Time) {
		r.Time = b.Time
	}
	r.seal, r.began = newTally(text), r.lines.number
	return nil
}

// toEdit is the way in for a file that was changed on purpose.
const toEdit = "; if you have edited it, also remove its first and last line"

func (r *Reader) end(text []byte) error {
	n := r.lines.number
	if r.seal == nil {
		return fmt.Errorf("line %d ends an export whose first line is missing%s%s", n,
			useAnother, toEdit)
	}
	var want end
	if err := json.Unmarshal(text, &want); err != nil {
		return fmt.Errorf("line %d is damaged: %w%s", n, err, useAnother)
	}
	switch got := r.seal.end(want.Gaps); {
	case got.Lines != want.Lines || got.Objects != want.Objects:
		return fmt.Errorf("line %d says that the export has %d objects in %d lines, but it has "+
			"%d in "+
			"%d: the file is damaged%s%s", n, want.Objects, want.Lines, got.Objects, got.Lines,
			useAnother, toEdit)
	case got != want:
		return fmt.Errorf(
			"the checksum in line %d does not match lines %d to %d: the file is damaged%s%s",
			n, r.began, n-1, useAnother, toEdit)
	}
	r.seal, r.Missing, r.Copied = nil, r.Missing+want.Missing, r.Copied+want.Copied
	return nil
}

func (r *Reader) noEnd(line int) error {
	return fmt.Errorf("the export is truncated after line %d: "+
		"its last line, with the counts and the checksum, is missing%s", line, useAnother)
}

func (r *Reader) checkEnd() error {
	switch {
	case r.seal != nil:
		return r.noEnd(r.lines.number)
	case !r.Sealed && !r.Plain:
		return errors.New("the file is empty, so line 1 is missing: " +
			"the export that wrote it failed, or found nothing")
	}
	return r.checkObjectEnded()
}

const jqRounds = ", but jq before 1.7 changes large numbers"

// explain says why text is no line of an export. err is that of ops.ParseLine.
func (r *Reader) explain(text []byte, err error) error {
	n := r.lines.number
	unfinished := errors.Is(json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage)),
		io.ErrUnexpectedEOF)
	var why string
	switch {
	case len(text) > 262 && string(text[257:262]) == "ustar":
		why = "the file is a tar archive; unpack it first"
	case bytes.IndexByte(text, 0) >= 0:
		why = "it contains NUL bytes, so the file is damaged or is not text" + useAnother
	case text[0] == '[':
		why = "want one object on each line, not a list; jq -c '.[]' converts it" + jqRounds
	case string(text) == "{" && !r.lines.open:
		why = "want one whole object on each line; jq -c . converts it" + jqRounds
	case text[0] == '{' && unfinished && r.lines.open:
		return fmt.Errorf("the file is truncated in line %d%s", n, useAnother)
	case text[0] == '{' && unfinished:
		return fmt.Errorf("line %d is truncated: it ends within its object%s", n, useAnother)
	case !utf8.Valid(text):
		return fmt.Errorf("line %d %w", n, saved.CheckUTF8(text))
	case text[0] != '{':
		why = fmt.Sprintf("want an object in { }, not %.40q", text)
	case !json.Valid(text):
		return fmt.Errorf("line %d %w", n, saved.CheckJSON(text))
	case err == nil:
		why = codec.CheckText(text).Error()
	default:
		why = err.Error()
	}
	return fmt.Errorf("line %d is not part of an export: %s", n, why)
}
