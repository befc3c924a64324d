package mirror

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// applicationID marks a mirror in the header of its file, and fileFormat is its user_version.
const (
	applicationID = 0x52664d69
	fileFormat    = 1
)

// schema has the tables that every mirror has. They are a data format: add, and change nothing.
var schema = []string{
	fmt.Sprint("PRAGMA application_id = ", applicationID),
	fmt.Sprint("PRAGMA user_version = ", fileFormat),
	`CREATE TABLE _mirror (cluster TEXT, bookmark TEXT, time TEXT, round INTEGER, classes TEXT,
		rebuilt TEXT)`,
	`CREATE TABLE _objects (class TEXT NOT NULL, key TEXT NOT NULL, state_version INTEGER,
		alarm TEXT, changed INTEGER, deleted INTEGER, changed_at TEXT, error TEXT, tables TEXT,
		PRIMARY KEY (class, key))`,
	`CREATE INDEX _mirror_changed ON _objects (changed)`,
	`CREATE INDEX _mirror_deleted ON _objects (changed_at) WHERE deleted`,
	`CREATE INDEX _mirror_errors ON _objects (class, key) WHERE error IS NOT NULL`,
	`CREATE TABLE _messages (sender TEXT, receiver TEXT, method TEXT, argument TEXT)`,
	`CREATE INDEX _mirror_messages ON _messages (sender)`,
	// It has a row for stored messages that have run too, because a receipt may be deleted.
	`CREATE TABLE _mirror_lines (receiver TEXT, sender TEXT, PRIMARY KEY (receiver, sender))
		WITHOUT ROWID`,
	`CREATE INDEX _mirror_senders ON _mirror_lines (sender)`,
	`CREATE TABLE _tables (name TEXT PRIMARY KEY, class TEXT, source TEXT)`,
	`CREATE TABLE _columns (table_name TEXT, name TEXT, source TEXT, PRIMARY KEY (table_name, name))`,
	createFacets,
	createFacetErrors,
}

// settings are those of each connection. Without secure_delete, deleted rows stay readable in the
// file's bytes.
var settings = []string{
	`PRAGMA secure_delete = ON`,
	`PRAGMA cache_size = -32768`,
	`PRAGMA temp_store = FILE`,
	waitForWriters,
}

const waitForWriters = `PRAGMA busy_timeout = 30000`

// timeLayout sorts as text, and SQLite's functions read it.
const timeLayout = "2006-01-02T15:04:05.000Z"

func formatTime(t time.Time) string { return t.UTC().Format(timeLayout) }

// file is the SQLite file.
type file struct {
	conn  pagefile.Conn
	info  os.FileInfo
	names *catalog // nil until a round needs it, and after a rollback
	status
}

// status is the row of _mirror.
type status struct {
	cluster, bookmark string
	time              time.Time
	round             int64
	classes           string
	rebuilt           string // when all objects were last copied; rounds may have gone back then
}

// point names the restore point among those of all clusters.
func (s status) point() string { return s.cluster + "/" + s.bookmark }

var errForeign = errors.New("it exists, and is not a mirror; choose another --out")

// openFile opens a mirror. It returns nil if there is no file, or an empty one.
func openFile(ctx context.Context, d pagefile.Driver, path string) (*file, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, errors.New("it is not a regular file; give --out the name of one, such as all.db")
	case info.Size() == 0:
		return nil, nil
	}
	if ok, err := hasApplicationID(path); err != nil {
		return nil, err
	} else if !ok {
		return nil, errForeign
	}

	f := &file{info: info}
	if f.conn, err = d.OpenFile(ctx, path); err != nil {
		return nil, fmt.Errorf("%w; this user must be able to write the file, its directory, and "+
			"the files -wal and -shm beside it", err)
	}
	if err := f.prepare(); err != nil {
		return nil, errors.Join(err, f.conn.Close())
	}
	return f, nil
}

// hasApplicationID reads the header itself: SQLite would recover the journal of a foreign file.
func hasApplicationID(path string) (bool, error) {
	f, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()

	var id [4]byte
	if _, err := f.ReadAt(id[:], 68); err != nil && err != io.EOF {
		return false, err
	}
	return binary.BigEndian.Uint32(id[:]) == applicationID, nil
}

// prepare sets the connection up, and reads the status. With a write-ahead log, readers and the
// mirror never wait for each other.
func (f *file) prepare() error {
	if err := f.execAll(settings...); err != nil {
		return err
	}
	if v, err := f.queryRow(`PRAGMA user_version`); err != nil {
		return err
	} else if v[0] != int64(fileFormat) {
		return fmt.Errorf("it has the format %v, and this build knows %d; use a newer build, or "+
			"remove the file", v[0], fileFormat)
	}
	if err := f.execAll(`PRAGMA journal_mode = WAL`, `PRAGMA synchronous = FULL`); err != nil {
		return err
	}

	v, err := f.queryRow(`SELECT cluster, bookmark, time, round, classes, rebuilt FROM _mirror`)
	if err != nil {
		return err
	} else if v == nil {
		return errors.New("its table _mirror is empty; remove the file")
	}
	at, _ := time.Parse(timeLayout, asText(v[2])) // the zero time only makes a round look further
	f.status = status{asText(v[0]), asText(v[1]), at, asInt(v[3]), asText(v[4]), asText(v[5])}
	return nil
}

// createDraft creates a mirror that nobody reads yet. It becomes visible when it has its first
// restore point, so a crash needs no write-ahead log, which would be as large as the file.
func createDraft(ctx context.Context, d pagefile.Driver, path string) (_ *file, err error) {
	if err := removeFiles(path, path+"-journal"); err != nil {
		return nil, err
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return nil, err
	}

	f := new(file)
	if f.conn, err = d.OpenFile(ctx, path); err != nil {
		return nil, err
	}
	if err := f.execAll(slices.Concat(settings, schema, resetDerived)...); err != nil {
		return nil, errors.Join(err, f.conn.Close())
	}
	return f, nil
}

// install closes a draft, and gives it its name.
func (f *file) install(draft, path string) error {
	if err := errors.Join(f.exec(`PRAGMA journal_mode = WAL`), f.conn.Close()); err != nil {
		return err
	}

	// SQLite would apply the log of an earlier file of this name to the new one.
	if err := removeFiles(path+"-wal", path+"-shm", path+"-journal"); err != nil {
		return err
	}
	if err := os.Rename(draft, path); err != nil {
		return err
	}

	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func removeFiles(paths ...string) error {
	for _, path := range paths {
		if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// isAt reports whether path still names the open file.
func (f *file) isAt(path string) bool {
	info, err := os.Stat(path)
	return err == nil && os.SameFile(info, f.info)
}

// checkpoint moves the log into the file, and empties it. Until then the log has rows that were
// deleted. A reader that is in the way postpones that to the next round.
func (f *file) checkpoint() error {
	return f.execAll(`PRAGMA busy_timeout = 100`, `PRAGMA wal_checkpoint(TRUNCATE)`, waitForWriters)
}

// transact runs change in a transaction.
func (f *file) transact(change func() error) error {
	if err := f.exec(`BEGIN IMMEDIATE`); err != nil {
		return err
	}

	err := change()
	if err == nil {
		err = f.exec(`COMMIT`)
	}
	if err != nil {
		f.names = nil
		_ = f.exec(`ROLLBACK`) // SQLite may have done that; if interrupted, Close does
	}
	return err
}

func (f *file) exec(query string, args ...any) error {
	_, err := f.conn.Query(query, args, nil)
	return err
}

func (f *file) execAll(queries ...string) error {
	for _, query := range queries {
		if err := f.exec(query); err != nil {
			return err
		}
	}
	return nil
}

func (f *file) queryRows(query string, args ...any) (rows [][]any, _ error) {
	_, err := f.conn.Query(query, args, func(_ []string, row []any) error {
		rows = append(rows, row)
		return nil
	})
	return rows, err
}

// queryRow returns the first row of a query, or nil.
func (f *file) queryRow(query string, args ...any) ([]any, error) {
	rows, err := f.queryRows(query, args...)
	if len(rows) == 0 {
		return nil, err
	}
	return rows[0], err
}

func asText(v any) string {
	s, _ := v.(string)
	return s
}

func asInt(v any) int64 {
	n, _ := v.(int64)
	return n
}

// orNull returns NULL for the empty text.
func orNull(s string) any {
	if s == "" {
		return nil
	}
	return s
}

// quote makes any text the name of a table or a column.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
