package sqlite

import (
	"cmp"
	"encoding/binary"
	"io"
	"slices"
	"sync"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// journalMemory is how much of a journal is kept as it is.
const journalMemory = 1 << 20

// journal is SQLite's rollback journal. It implements vfs.File.
//
// A record of it has a page's number, the page as it was before the transaction, and a checksum.
// The stored database does not change before the commit. So past journalMemory the journal keeps no
// pages, and reads them from there. A DELETE of any size then needs neither memory nor a disk.
type journal struct {
	inert
	of   *file
	head *[]byte // from journalBuffers
	tail []journalItem
	size int64
}

// journalItem is a number in the journal, or the page that has the number before it.
type journalItem struct {
	offset int64
	number [4]byte
	isPage bool
}

var journalBuffers = sync.Pool{New: func() any { return new([]byte) }}

func (f *file) openJournal() *journal {
	f.journal = journal{of: f, head: journalBuffers.Get().(*[]byte)}
	return &f.journal
}

func (j *journal) WriteAt(b []byte, off int64) (int, error) {
	head, end := *j.head, off+int64(len(b))
	switch {
	// The tail begins with a number, so that its first page has one.
	case end <= int64(len(head)), j.tail == nil && (off < journalMemory || len(b) != 4):
		if gap := int(off) - len(head); gap > 0 {
			head = append(head, make([]byte, gap)...)
		}
		*j.head = append(head, b[copy(head[off:], b):]...)
	case off == j.size && len(b) == 4:
		j.tail = append(j.tail, journalItem{offset: off, number: [4]byte(b)})
	case off == j.size && len(b) == pagefile.PageSize:
		j.tail = append(j.tail, journalItem{off, j.tail[len(j.tail)-1].number, true})
		if len(j.tail)/3 == largePages {
			j.of.beginLargeStatement()
		}
	default:
		return 0, j.of.keep(sqlite3.IOERR_WRITE)
	}

	j.size = max(j.size, end)
	return len(b), nil
}

func (j *journal) ReadAt(b []byte, off int64) (int, error) {
	if head := *j.head; off < int64(len(head)) {
		if n := copy(b, head[off:]); n < len(b) {
			return n, io.EOF
		}
		return len(b), nil
	}

	i, ok := slices.BinarySearchFunc(j.tail, off, func(item journalItem, off int64) int {
		return cmp.Compare(item.offset, off)
	})
	if !ok {
		return 0, io.EOF
	}
	if !j.tail[i].isPage {
		return copy(b, j.tail[i].number[:]), nil
	}
	if err := j.readPage(b, binary.BigEndian.Uint32(j.tail[i].number[:])); err != nil {
		return 0, err // with a full count, SQLite's binding would ignore the error
	}
	return len(b), nil
}

func (j *journal) readPage(b []byte, n uint32) error {
	f := j.of
	f.change.spoiled = true // a free page may differ from its checksum, which ends a rollback
	if f.failure != nil {
		return f.failure
	}

	stored := pagefile.New(f.Context, &f.change.db.store)
	err := stored.Begin()
	if err == nil {
		_, err = stored.ReadAt(b, int64(n-1)*pagefile.PageSize)
	}
	return f.keep(err)
}

func (j *journal) Size() (int64, error) { return j.size, nil }

// Truncate is for other modes than journal_mode = DELETE.
func (j *journal) Truncate(int64) error { return sqlite3.IOERR_TRUNCATE }

func (j *journal) Close() error {
	*j.head = (*j.head)[:0]
	journalBuffers.Put(j.head)
	*j = journal{}
	return nil
}
