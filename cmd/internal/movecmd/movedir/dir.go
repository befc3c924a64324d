package movedir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"sync"

	"github.com/ncruces/go-sqlite3"
)

const (
	indexFile = "move.db"
	scanPage  = 200 // records
)

// An exclusive lock needs no shared memory, which network file systems lack.
const setup = `PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL;
	PRAGMA synchronous = NORMAL; BEGIN IMMEDIATE;
	CREATE TABLE IF NOT EXISTS records (name TEXT, key BLOB, value BLOB, PRIMARY KEY (name, key));
	COMMIT`

// ErrLocal marks a failure of the directory, such as a full disk. All items would have it.
var ErrLocal = errors.New("cannot use the directory")

func wrapLocal(err error) error {
	if err == nil || errors.Is(err, ErrLocal) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrLocal, err)
}

// Dir is an open directory. Its methods may be called concurrently.
type Dir struct {
	Path string

	mu         sync.Mutex
	conn       *sqlite3.Conn
	statements map[string]*sqlite3.Stmt
}

// Create opens a directory, and makes it if needed. Only its owner can read what is written there.
func Create(path string) (*Dir, error) {
	_, err := os.Stat(path)
	isNew := errors.Is(err, fs.ErrNotExist)
	if err := os.MkdirAll(filepath.Join(path, bodiesDir), 0o700); err != nil {
		return nil, wrapLocal(err)
	}
	if isNew { // it is usually within the project
		if err := os.WriteFile(filepath.Join(path, ".gitignore"), []byte("*\n"), 0o600); err != nil {
			return nil, wrapLocal(err)
		}
	}

	f, err := os.OpenFile(filepath.Join(path, indexFile), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, wrapLocal(err)
	}
	f.Close()
	return Open(path)
}

// Exists is false if Create has made no directory at path.
func Exists(path string) bool {
	_, err := os.Stat(filepath.Join(path, indexFile))
	return !errors.Is(err, fs.ErrNotExist)
}

// Open opens a directory that Create has made.
func Open(path string) (*Dir, error) {
	file, err := filepath.Abs(filepath.Join(path, indexFile)) // or SQLite might take it for a URI
	if err != nil {
		return nil, err
	}
	if !Exists(path) {
		return nil, fmt.Errorf("%s has no download; run `move download` first", path)
	}

	conn, err := sqlite3.OpenFlags(file, sqlite3.OPEN_READWRITE)
	if err != nil {
		return nil, wrapLocal(err)
	}
	if err := conn.Exec(setup); err != nil {
		conn.Close()
		if errors.Is(err, sqlite3.BUSY) {
			return nil, fmt.Errorf("another command is using %s; wait until it has ended", path)
		}
		return nil, wrapLocal(err)
	}

	d := &Dir{Path: path, conn: conn, statements: map[string]*sqlite3.Stmt{}}
	d.removeDrafts()
	return d, nil
}

// Close ends the use of the directory.
func (d *Dir) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, st := range d.statements {
		st.Close()
	}
	return wrapLocal(d.conn.Close())
}

// run runs a statement with a table's name and blobs, and visits its rows. The caller has the lock.
func (d *Dir) run(query, name string, visit func(*sqlite3.Stmt) error, args ...[]byte) (err error) {
	st := d.statements[query]
	if st == nil {
		if st, _, err = d.conn.Prepare(query); err != nil {
			return wrapLocal(err)
		}
		d.statements[query] = st
	}
	defer st.Reset()

	err = st.BindText(1, name)
	for i, arg := range args {
		err = cmp.Or(err, st.BindBlob(i+2, arg))
	}
	for err == nil && st.Step() {
		err = visit(st)
	}
	return wrapLocal(cmp.Or(err, st.Err()))
}

// Table is a set of records by key.
type Table[T any] struct {
	dir  *Dir
	name string
}

func newTable[T any](d *Dir, name string) Table[T] { return Table[T]{d, name} }

// Record is an entry of a Table.
type Record[T any] struct {
	Key   string
	Value *T // for Put, nil deletes the record
}

// Get returns a record, or the zero value if there is none.
func (t Table[T]) Get(key string) (*T, error) {
	t.dir.mu.Lock()
	defer t.dir.mu.Unlock()
	value := new(T)
	err := t.dir.run("SELECT value FROM records WHERE name = ? AND key = ?", t.name,
		func(st *sqlite3.Stmt) error { return json.Unmarshal(st.ColumnRawBlob(0), value) },
		[]byte(key))
	return value, err
}

// Set is Put for one record.
func (t Table[T]) Set(key string, value *T) error { return t.Put(Record[T]{key, value}) }

// Put changes records in one transaction.
func (t Table[T]) Put(records ...Record[T]) (err error) {
	if len(records) == 0 {
		return nil
	}
	d := t.dir
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.conn.Exec("BEGIN"); err != nil {
		return wrapLocal(err)
	}

	for _, r := range records {
		if r.Value == nil {
			err = d.run("DELETE FROM records WHERE name = ? AND key = ?", t.name, nil, []byte(r.Key))
		} else {
			var value []byte
			value, err = json.Marshal(r.Value)
			err = cmp.Or(err,
				d.run("REPLACE INTO records VALUES (?, ?, ?)", t.name, nil, []byte(r.Key), value))
		}
		if err != nil {
			_ = d.conn.Exec("ROLLBACK") // a full disk may have ended the transaction
			return err
		}
	}
	return wrapLocal(d.conn.Exec("COMMIT"))
}

// All yields the records in the order of their keys. The loop may change them. An error ends it.
func (t Table[T]) All() iter.Seq2[Record[T], error] {
	return func(yield func(Record[T], error) bool) {
		for start := ""; ; {
			page, err := t.readFrom(start)
			if err != nil {
				yield(Record[T]{}, err)
				return
			}
			for _, r := range page {
				if !yield(r, nil) {
					return
				}
			}
			if len(page) < scanPage {
				return
			}
			start = page[len(page)-1].Key + "\x00"
		}
	}
}

func (t Table[T]) readFrom(start string) (page []Record[T], _ error) {
	t.dir.mu.Lock()
	defer t.dir.mu.Unlock()
	query := fmt.Sprint("SELECT key, value FROM records WHERE name = ? AND key >= ? ",
		"ORDER BY key LIMIT ", scanPage)
	err := t.dir.run(query, t.name, func(st *sqlite3.Stmt) error {
		r := Record[T]{string(st.ColumnRawBlob(0)), new(T)}
		page = append(page, r)
		return json.Unmarshal(st.ColumnRawBlob(1), r.Value)
	}, []byte(start))
	return page, err
}
