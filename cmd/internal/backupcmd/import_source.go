package backupcmd

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/convert"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/exportfile"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
)

// importSource is the input of an import.
type importSource struct {
	io.Reader
	file  *os.File // set if the input can be read twice
	start int64    // where it begins in file
	owned []*os.File

	modified time.Time // of the file; zero for a pipe
	path     string    // empty for standard input

	databaseOf actor.ID        // set if the input is a SQLite file
	converted  *convert.Export // replaces a database or a dump
}

// openImport opens the file name, or standard input for "-".
func openImport(name string, stdin io.Reader) (*importSource, error) {
	s := &importSource{Reader: stdin}
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		s.Reader, s.owned, s.path = f, []*os.File{f}, name
	}
	f, ok := s.Reader.(*os.File)
	if !ok {
		return s, nil
	}
	st, err := f.Stat()
	switch {
	case err != nil:
	case st.IsDir():
		err = fmt.Errorf("%s is a directory: want a file written by export", name)
	case system.IsFile(st.Mode()):
		s.file, s.modified = f, st.ModTime()
		s.start, err = f.Seek(0, io.SeekCurrent)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *importSource) close() {
	if s.converted != nil {
		_ = s.converted.Close() // it has no name
	}
	for _, f := range s.owned {
		_ = f.Close() // it was only read
	}
}

// check reads a sealed export to its end, and returns what is wrong with it. If always is set, it
// does so with a plain one too. Otherwise a plain one is stored up to its first fault. Afterwards
// the source is read from its start again.
func (s *importSource) check(ctx context.Context, p *shell.Progress,
	always bool) (exportfile.Summary, error) {
	if s.file == nil {
		s.Reader = untilDone(ctx, s.Reader)
		if first, err := s.peek(); err != nil || !first.Sealed && !first.Dump && !always {
			return exportfile.Summary{Plain: true}, err
		}
		if err := s.copyToFile(); err != nil {
			return exportfile.Summary{}, err
		}
	}
	r := exportfile.NewReader(s.file)
	r.Thorough = always
	for _, err := range r.Lines() {
		if err = cmp.Or(err, context.Cause(ctx)); err != nil && (always || r.Sealed || !r.Plain) {
			return r.Summary, err
		}
		if ctx.Err() != nil {
			break
		}
		r.Thorough = always || r.Sealed
		p.Show("checked %d objects", r.Objects)
	}
	return r.Summary, s.rewind()
}

// rewind goes back to the start of an input that check has read to its end.
func (s *importSource) rewind() error {
	if s.converted != nil {
		return nil
	}
	_, err := s.file.Seek(s.start, io.SeekStart)
	return err
}

// peek reads a pipe up to its first object, and puts back what it has read.
func (s *importSource) peek() (exportfile.Summary, error) {
	var head bytes.Buffer
	r := exportfile.NewReader(io.TeeReader(s.Reader, &head))
	for _, err := range r.Lines() {
		if err != nil {
			return r.Summary, err
		}
		break
	}
	s.Reader = io.MultiReader(&head, s.Reader)
	return r.Summary, nil
}

// copyToFile copies a pipe to a temporary file, so that it can be read twice.
func (s *importSource) copyToFile() error {
	f, err := os.CreateTemp("", ".ringfence-*")
	if err == nil {
		_ = os.Remove(f.Name()) // so that not even kill -9 leaves it behind
		s.owned = append(s.owned, f)
		_, err = io.Copy(f, s.Reader)
	}
	if err != nil {
		return fmt.Errorf("cannot copy the input to a temporary file to check it: %w; "+
			"pass a file instead of a pipe, or set TMPDIR", err)
	}
	s.Reader, s.file = f, f
	_, err = f.Seek(0, io.SeekStart)
	return err
}

// untilDone returns a reader of r that fails when ctx ends. A read of a silent pipe would otherwise
// ignore Ctrl-C.
func untilDone(ctx context.Context, r io.Reader) io.Reader {
	out, in := io.Pipe()
	context.AfterFunc(ctx, func() { in.CloseWithError(context.Cause(ctx)) })
	go func() {
		_, err := io.Copy(in, r)
		in.CloseWithError(err)
	}()
	return out
}
