package mirror

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor"
	_ "github.com/ringfence/ringfence/actor/sqlite" // the driver
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/store/backup/backuptest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

// site is a cluster without nodes, and a mirror of its backup.
type site struct {
	*backuptest.Cluster
	t   *testing.T
	cfg Config
	m   *Mirror
}

func newSite(t *testing.T, classes ...string) *site {
	t.Parallel()
	s := &site{t: t, cfg: Config{Out: filepath.Join(t.TempDir(), "all #1&2?.db"), Classes: classes,
		Fatal: func(err error) { panic(err) }}}
	s.cfg.Bucket = bucket.NewMemory()
	s.Cluster = backuptest.New(t, s.cfg.Bucket, 1, 4)
	t.Cleanup(s.close)
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) close() {
	if s.m != nil {
		s.must(s.m.Close())
		s.m = nil
	}
}

func parseID(object string) actor.ID {
	class, key, _ := strings.Cut(object, "/")
	return actor.ID{Class: class, Key: key}
}

func (s *site) commit(object string, ws ...shard.Write) {
	id := parseID(object)
	s.Commit(id.Class, id.Key, ws...)
}

func (s *site) makePut(object, name string, value any) shard.Write {
	id := parseID(object)
	b, err := actor.Marshal(value)
	s.must(err)
	return shard.Write{Key: append(shard.ObjectPrefix(id.Class, id.Key), name...), Value: b}
}

func (s *site) put(object, name string, value any) {
	s.commit(object, s.makePut(object, name, value))
}

func removal(key []byte) shard.Write { return shard.Write{Key: key, Delete: true} }

func rangeRemoval(prefix []byte) shard.Write {
	return shard.Write{Key: prefix, End: shard.PrefixEnd(prefix), Delete: true}
}

func (s *site) remove(object string) {
	id := parseID(object)
	records := shard.MetaKey(id.Class, id.Key, 0)
	s.commit(object, rangeRemoval(shard.ObjectPrefix(id.Class, id.Key)),
		rangeRemoval(records[:len(records)-1]))
}

// makePages returns the writes that replace an object's database with the result of a script.
func (s *site) makePages(object, script string) []shard.Write {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), "db")
	db, err := pagefile.OpenLocal(s.t.Context(), path)
	s.must(err)
	s.must(db.Run(script))
	_, err = db.Finish()
	s.must(err)
	s.must(db.Close())
	b, err := os.ReadFile(path)
	s.must(err)

	id := parseID(object)
	ws := []shard.Write{rangeRemoval(shard.PagePrefix(id.Class, id.Key))}
	for e, err := range pagefile.Split(strings.NewReader(string(b)), int64(len(b)), false) {
		s.must(err)
		ws = append(ws, shard.Write{Key: shard.AppendPageKey(nil, id.Class, id.Key, e.Key),
			Value: e.Raw()})
	}
	return ws
}

func (s *site) putDatabase(object, script string) {
	s.t.Helper()
	s.commit(object, s.makePages(object, script)...)
}

// try stores a restore point, and runs a round.
func (s *site) try() (_ *Result, err error) {
	s.t.Helper()
	s.StorePoint()
	if s.m == nil {
		if s.m, err = Open(s.t.Context(), s.cfg); err != nil {
			return nil, err
		}
	}
	return s.m.Update(s.t.Context())
}

func (s *site) update() *Result {
	s.t.Helper()
	r, err := s.try()
	s.must(err)
	return r
}

// connect opens the file as a user's program does.
func (s *site) connect() *sqlite3.Conn {
	s.t.Helper()
	conn, err := sqlite3.OpenFlags(s.cfg.Out, sqlite3.OPEN_READWRITE)
	s.must(err)
	return conn
}

// read returns the rows of a query, with | between values and ; between rows.
func read(conn *sqlite3.Conn, query string) (string, error) {
	st, _, err := conn.Prepare(query)
	if err != nil {
		return "", err
	}
	defer st.Close()

	var rows []string
	for st.Step() {
		var values []string
		for i := range st.ColumnCount() {
			values = append(values, st.ColumnText(i))
		}
		rows = append(rows, strings.Join(values, "|"))
	}
	return strings.Join(rows, "; "), st.Err()
}

func (s *site) want(query, want string) {
	s.t.Helper()
	conn := s.connect()
	defer conn.Close()
	if got, err := read(conn, query); err != nil || got != want {
		s.t.Errorf("%s\n got %s (%v)\nwant %s", query, got, err, want)
	}
}

func (s *site) wantNote(r *Result, text string) {
	s.t.Helper()
	if !strings.Contains(fmt.Sprint(r.Notes), text) {
		s.t.Errorf("no note has %s: %q", text, r.Notes)
	}
}

func (s *site) wantError(texts ...string) {
	s.t.Helper()
	_, err := s.try()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			s.t.Fatalf("want an error with %q: %v", text, err)
		}
	}
}
