package sqlcheck

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

const (
	// memoryBytes is the size up to which a database needs no temporary file.
	memoryBytes = 16 << 20
	anySize     = math.MaxInt64
	// downloadTries bounds how often a download starts. Each time, its node has lost the view.
	downloadTries = 5
)

var (
	errLarge      = errors.New("the database is too large")
	errUnanswered = errors.New("its owner does not answer")
)

// snapshot has the stored pages of a database, as of one moment. It implements pagefile.Store.
//
// The check reads pages in any order and many times. If it fetched them on demand, as `sql` does, a
// large table with an index would take a request for almost every row.
type snapshot struct {
	head      []byte // nil: the object has no database
	hasFacets bool   // with databases of their own

	inMemory  map[string][]byte
	memoryLen int
	inFile    map[string]extent // the pages beyond memoryBytes
	file      *os.File
	fileLen   int64
}

// extent is the place of a page in the temporary file.
type extent struct {
	offset int64
	size   int
}

// download reads a database from its owner. It returns errLarge for one of more than maxBytes.
func download(ctx context.Context, cluster Cluster, q ops.PagesRequest,
	maxBytes int64) (*snapshot, error) {
	for try := 1; ; try++ {
		s := &snapshot{inMemory: map[string][]byte{}, inFile: map[string]extent{}}
		err := s.fill(ctx, cluster, q, maxBytes)
		if err == nil {
			return s, nil
		}

		s.close()
		if transport.CodeOf(err) != transport.CodeGone || try == downloadTries {
			return nil, err
		}
	}
}

func (s *snapshot) fill(ctx context.Context, cluster Cluster, q ops.PagesRequest,
	maxBytes int64) error {
	for q.Hold = true; ; {
		part, err := cluster.Pages(ctx, q)
		switch {
		case err != nil && transport.Transient(err):
			return fmt.Errorf("%w: %w", errUnanswered, err)
		case err != nil:
			return err
		case part.Copied: // a replica may lack the very write that has done the damage
			return errUnanswered
		case pagefile.SizeOf(part.Head) > maxBytes:
			return errLarge
		}

		s.hasFacets = s.hasFacets || part.FacetDatabases
		if part.Head == nil {
			return nil
		}
		s.head = part.Head
		if err := s.add(part.Pages); err != nil {
			return fmt.Errorf("cannot write a temporary file: %w; set TMPDIR to a directory with "+
				"room for the database", err)
		}
		if part.Next == nil {
			return nil
		}
		q.From = part.Next
		q.View = part.View
	}
}

func (s *snapshot) add(pages []ops.Page) (err error) {
	if s.memoryLen < memoryBytes || pagefile.SizeOf(s.head) <= memoryBytes {
		for _, p := range pages {
			s.inMemory[string(p.Name)] = p.Value
			s.memoryLen += len(p.Value)
		}
		return nil
	}

	if s.file == nil {
		if s.file, err = os.CreateTemp("", "ringfence-verify-"); err != nil {
			return err
		}
		// Then even a killed command leaves no data behind. On Windows, close removes the file.
		_ = os.Remove(s.file.Name())
	}

	var values []byte
	for _, p := range pages {
		s.inFile[string(p.Name)] = extent{s.fileLen + int64(len(values)), len(p.Value)}
		values = append(values, p.Value...)
	}
	s.fileLen += int64(len(values))
	_, err = s.file.Write(values)
	return err
}

// Page implements pagefile.Store.
func (s *snapshot) Page(_ context.Context, name string) ([]byte, bool, error) {
	at, ok := s.inFile[name]
	if !ok {
		value, ok := s.inMemory[name]
		return value, ok, nil
	}

	value := make([]byte, at.size)
	if _, err := s.file.ReadAt(value, at.offset); err != nil {
		return nil, false, fmt.Errorf("cannot read a temporary file: %w", err)
	}
	return value, true, nil
}

// WritePages implements pagefile.Store.
func (s *snapshot) WritePages(context.Context, []actor.Entry) error {
	return errors.New("the database is read-only")
}

func (s *snapshot) close() {
	if s.file != nil {
		_ = s.file.Close() // nothing needs its content
		_ = os.Remove(s.file.Name())
	}
}
