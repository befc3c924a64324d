package convert

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"math"
	"os"
	"strconv"

	"github.com/ringfence/ringfence/node/ops"
)

// Export holds converted objects.
type Export struct {
	Objects  int
	OldIDs   []string // the classes that have any
	Warnings []string
	// Unnamed counts the objects of a dump that have data and no name, and Empty those that have a
	// name and no data.
	Unnamed, Empty int

	file *os.File // each line has the number of its source line, a space, and its JSON
}

// NewExport returns an empty Export. The caller must close it.
func NewExport() (*Export, error) {
	f, err := os.CreateTemp("", ".ringfence-*")
	if err != nil {
		return nil, explainTemp(err)
	}
	_ = os.Remove(f.Name()) // so that not even kill -9 leaves it behind
	return &Export{file: f}, nil
}

func explainTemp(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot write a temporary file: %w; set TMPDIR to a directory with room", err)
}

// Close frees the temporary file.
func (x *Export) Close() error { return x.file.Close() }

// addLine checks a line as a node does, and appends it.
func (x *Export) addLine(number int, e *ops.Exported) error {
	if _, err := e.Content(); err != nil {
		return err
	}
	text, err := json.Marshal(e)
	if err != nil {
		return err
	}
	if !e.Part {
		x.Objects++
	}
	_, err = fmt.Fprintf(x.file, "%d %s\n", number, text)
	return explainTemp(err)
}

// Lines returns all lines from the start. Each has the number of its object's line in the input.
func (x *Export) Lines() iter.Seq2[ops.Line, error] {
	return func(yield func(ops.Line, error) bool) {
		r := bufio.NewReaderSize(io.NewSectionReader(x.file, 0, math.MaxInt64), 16<<10)
		for {
			b, err := r.ReadBytes('\n')
			if err != nil {
				if err != io.EOF {
					yield(ops.Line{}, err)
				}
				return
			}
			digits, text, _ := bytes.Cut(b[:len(b)-1], []byte(" "))
			number, _ := strconv.Atoi(string(digits)) // addLine wrote it
			if !yield(ops.ParseLine(number, text)) {
				return
			}
		}
	}
}
