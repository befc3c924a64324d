package sqlite

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

func init() { pagefile.SetDriver(connDriver{}) }

// connDriver implements pagefile.Driver.
type connDriver struct{}

func (connDriver) OpenStored(ctx context.Context, s pagefile.Store) (pagefile.Conn, error) {
	e, err := openEngine(ctx, s, forObject)
	if err != nil {
		return nil, err
	}

	if err := e.use(ctx, e.forbidWrites); err != nil {
		e.close()
		return nil, err
	}
	return &storedConn{ctx, e}, nil
}

// storedConn reads the database of an object.
type storedConn struct {
	ctx context.Context
	e   *engine
}

func (c *storedConn) Query(query string, _ []any,
	row func([]string, []any) error) (columns []string, err error) {
	err = c.e.use(c.ctx, func() (err error) {
		columns, err = c.e.readRows(query, row)
		return err
	})
	return columns, err
}

func (c *storedConn) Close() error {
	c.e.close()
	return nil
}

func (connDriver) OpenFile(ctx context.Context, path string) (pagefile.Conn, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}

	// SQLite does not take + for a space, as url.Values would write it.
	escaped := (&url.URL{Path: filepath.ToSlash(path)}).EscapedPath()
	uri := "file:" + escaped + "?modeof=" + escapeAmpersands.Replace(escaped)
	conn, err := sqlite3.OpenFlags(uri, sqlite3.OPEN_READWRITE|sqlite3.OPEN_URI)
	if err != nil {
		return nil, err
	}

	conn.SetInterrupt(ctx)
	// A checkpoint at the end would lock readers out for a moment.
	_, err = conn.Config(sqlite3.DBCONFIG_NO_CKPT_ON_CLOSE, true)
	if err == nil {
		err = conn.BusyTimeout(openPatience)
	}
	if err == nil {
		err = registerModules(conn) // users may add virtual tables
	}
	if err == nil {
		err = conn.Exec(`SELECT count(*) FROM sqlite_schema`) // this creates the journals
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}

	shareIndex(path)
	return &fileConn{conn, map[string]*sqlite3.Stmt{}}, nil
}

// openPatience is how long OpenFile waits for another connection that recovers or removes the log.
const openPatience = 30 * time.Second

// shareIndex gives the index of a write-ahead log the mode of its database. The library creates it
// for all to read, and whoever opens it can hold locks.
func shareIndex(path string) {
	if info, err := os.Stat(path); err == nil {
		_ = os.Chmod(path+"-shm", info.Mode()) // there may be none, or it is another user's
	}
}

var escapeAmpersands = strings.NewReplacer("&", "%26")

// maxFileStatements bounds the statements that a fileConn keeps prepared.
const maxFileStatements = 256

// fileConn is an ordinary SQLite file.
type fileConn struct {
	conn     *sqlite3.Conn
	prepared map[string]*sqlite3.Stmt // those not in use, by their text
}

func (c *fileConn) Query(query string, args []any,
	row func([]string, []any) error) (columns []string, err error) {
	columns, err = c.query(query, args, row)
	if errors.Is(err, sqlite3.BUSY) {
		err = pagefile.ErrBusy
	}
	return columns, err
}

func (c *fileConn) query(query string, args []any,
	row func([]string, []any) error) (_ []string, err error) {
	st := c.prepared[query]
	delete(c.prepared, query)
	if st == nil {
		if st, _, err = c.conn.Prepare(query); err != nil {
			return nil, err
		}
	}
	defer c.release(query, st)

	for i, arg := range args {
		if err := bindPlain(st, i+1, arg); err != nil {
			return nil, err
		}
	}

	columns := make([]string, st.ColumnCount())
	for i := range columns {
		columns[i] = st.ColumnName(i)
	}
	for st.Step() {
		if row == nil {
			continue
		}
		values := make([]any, len(columns))
		if err := st.Columns(values...); err != nil {
			return nil, err
		}
		if err := row(columns, values); err != nil {
			return nil, err
		}
	}
	return columns, st.Err()
}

// release keeps a statement for its next use.
func (c *fileConn) release(query string, st *sqlite3.Stmt) {
	_ = st.Reset()         // it repeats the error of Step
	_ = st.ClearBindings() // it cannot fail
	if len(c.prepared) == maxFileStatements || c.prepared[query] != nil {
		c.forgetPrepared()
	}
	c.prepared[query] = st
}

func (c *fileConn) forgetPrepared() {
	for _, st := range c.prepared {
		_ = st.Close() // it was reset
	}
	clear(c.prepared)
}

func (c *fileConn) Close() error {
	c.forgetPrepared()
	c.conn.SetInterrupt(context.Background())
	return c.conn.Close()
}

func bindPlain(st *sqlite3.Stmt, i int, arg any) error {
	switch v := arg.(type) {
	case nil:
		return st.BindNull(i)
	case int64:
		return st.BindInt64(i, v)
	case float64:
		return st.BindFloat(i, v)
	case string:
		return st.BindText(i, v)
	case []byte:
		return st.BindBlob(i, v)
	}
	return fmt.Errorf("cannot bind a %T", arg)
}
