package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/follow"
	"github.com/ringfence/ringfence/store/shard"
)

// StateSuffix and the name of the file make that of the directory beside it.
const StateSuffix = ".state"

// Config says what to mirror, and where.
type Config struct {
	follow.Source
	Out     string
	Classes []string // none: all. Each has passed CheckClass

	Copying func(objects int64) // is told how many a round has copied; may be nil
	Fatal   func(error)         // ends the process after a failure of the disk

	// Tests fail the storage through these. Each may be nil.
	disk       vfs.FS // of the state
	driver     pagefile.Driver
	beforeRead func(key []byte) error // as in store.Options
}

// Result describes the file after a round. The command prints it as JSON.
type Result struct {
	Out      string    `json:"out"`
	Cluster  string    `json:"cluster"`
	Bookmark string    `json:"bookmark"`
	Time     time.Time `json:"time"`
	Round    int64     `json:"round"`
	Lag      float64   `json:"lag_seconds"` // the age of the restore point
	Changed  bool      `json:"changed"`     // the file was at another restore point before

	// What the round has done.
	Objects   int64   `json:"objects"`
	Rows      int64   `json:"rows"`
	Seconds   float64 `json:"seconds"`
	Costliest *Cost   `json:"costliest,omitempty"`

	Damaged      []Damage `json:"damaged,omitempty"` // the first ones
	DamagedCount int64    `json:"damaged_count"`
	Notes        []string `json:"notes,omitempty"`
	// Error says why a command that follows has no newer restore point.
	Error string `json:"error,omitempty"`
}

// Repeat describes the same file later, after a round that has failed or not ended.
func (r *Result) Repeat(why string) *Result {
	return &Result{Out: r.Out, Cluster: r.Cluster, Bookmark: r.Bookmark, Time: r.Time, Round: r.Round,
		Lag: time.Since(r.Time).Seconds(), DamagedCount: r.DamagedCount, Error: why}
}

// Cost is the time that one object has taken.
type Cost struct {
	Object  string  `json:"object"`
	Seconds float64 `json:"seconds"`
}

// Damage names an object whose database cannot be copied.
type Damage struct {
	Object string `json:"object"`
	Error  string `json:"error"`
}

// Mirror writes one file. One goroutine uses it.
type Mirror struct {
	cfg      Config
	path     string // of the file, without symbolic links
	driver   pagefile.Driver
	state    *state
	follower *follow.Follower
	file     *file // nil until it has its first restore point
	noted    map[string]bool
	limits   limits
}

// Open locks a mirror. ctx must last until Close.
func Open(ctx context.Context, cfg Config) (_ *Mirror, err error) {
	m := &Mirror{cfg: cfg, path: cfg.Out, noted: map[string]bool{}, limits: defaultLimits}
	if m.cfg.Copying == nil {
		m.cfg.Copying = func(int64) {}
	}
	m.cfg.disk = cmp.Or(cfg.disk, vfs.Default)
	if path, err := filepath.EvalSymlinks(cfg.Out); err == nil {
		m.path = path
	}

	if err := m.open(ctx); err != nil {
		return nil, errors.Join(m.explain(err), m.Close())
	}
	return m, nil
}

func (m *Mirror) open(ctx context.Context) (err error) {
	if m.driver, err = pagefile.FindDriver(); err != nil {
		return err
	}
	m.driver = cmp.Or(m.cfg.driver, m.driver)
	if _, err := os.Stat(filepath.Dir(m.path)); err != nil {
		return fmt.Errorf("%w; create the directory", err)
	}
	if err := m.openFile(ctx); err != nil { // first, so that a wrong --out leaves nothing behind
		return err
	}

	dir := m.path + StateSuffix
	m.state, err = openState(dir, &m.cfg,
		func(err error) { m.cfg.Fatal(m.explain(stateError{err})) })
	if err != nil {
		return err
	}
	if err := m.openFile(ctx); err != nil { // only what is read under the lock counts
		return err
	}

	position, _, err := m.state.Get(keyPosition)
	if err != nil {
		return err
	}
	if mark, err := follow.DecodePosition(position); err != nil {
		return stateError{err}
	} else if err := m.adoptFile(&mark); err != nil {
		return err
	}
	m.follower, err = follow.Open(ctx, m.cfg.disk, dir, m.state, position)
	return err
}

// openFile opens the file again, if there is one.
func (m *Mirror) openFile(ctx context.Context) (err error) {
	if m.file != nil {
		_ = m.file.conn.Close() // it may have been removed
	}
	if m.file, err = openFile(ctx, m.driver, m.path); m.file == nil {
		return err
	}

	// A loader would take the objects of a forgotten class as deleted.
	if had := m.file.classes; had != newClasses(m.cfg.Classes).String() {
		return fmt.Errorf("it mirrors %s; name the same classes, choose another --out, or remove "+
			"the file", cmp.Or(had, "all classes"))
	}
	return nil
}

// adoptFile notices a round whose commit was the last thing before a crash. Otherwise the next one
// would copy all objects.
func (m *Mirror) adoptFile(mark *backup.Mark) error {
	if m.file == nil || m.file.point() != describeMark(mark).point() ||
		m.state.Published == m.file.point() {
		return nil
	}
	return m.state.dropNotes(m.file.point())
}

func describeMark(mark *backup.Mark) status {
	return status{cluster: mark.Settings.Cluster.String(), bookmark: mark.Bookmark,
		time: mark.Moment().Time}
}

// HasFile reports whether the file exists, from this run or an earlier one.
func (m *Mirror) HasFile() bool { return m.file != nil }

// Close releases the mirror.
func (m *Mirror) Close() (err error) {
	if m.file != nil {
		err = m.file.conn.Close()
	}
	if m.state != nil {
		err = errors.Join(err, m.state.close())
	}
	return err
}

// IsPassing reports whether an error of Update may end without an operator.
func IsPassing(err error) bool { return follow.IsPassing(err) || errors.Is(err, errLocked) }

var errLocked = errors.New("another program writes to it; end its transaction")

// Update runs one round. After an error, the file is as it was.
func (m *Mirror) Update(ctx context.Context) (*Result, error) {
	began := time.Now()
	r := &Result{Out: m.cfg.Out}
	if err := m.update(ctx, r); err != nil {
		return nil, m.explain(err)
	}

	s := m.file.status
	r.Cluster, r.Bookmark, r.Time, r.Round = s.cluster, s.bookmark, s.time, s.round
	r.Seconds, r.Lag = time.Since(began).Seconds(), time.Since(s.time).Seconds()
	return r, nil
}

func (m *Mirror) update(ctx context.Context, r *Result) error {
	src := m.cfg.Source
	if m.file != nil {
		c, err := ring.ParseClusterID(m.file.cluster)
		if err == nil && backup.Selects(src.Cluster, src.At, c) {
			src.Cluster = m.file.cluster // the state may be new
		}
	}
	followed, err := m.follower.Advance(ctx, src)
	if err != nil {
		return err
	}
	r.Notes = followed.Notes

	if err := m.publish(ctx, r); err != nil {
		return fileError{err}
	}
	if err := errors.Join(m.file.checkpoint(), m.listDamaged(r)); err != nil {
		return fileError{err}
	}
	return nil
}

// publish brings the file to the restore point of the state.
func (m *Mirror) publish(ctx context.Context, result *Result) (err error) {
	if m.file != nil && !m.file.isAt(m.path) {
		if err := m.openFile(ctx); err != nil {
			return err
		}
	}

	mark := m.follower.Mark()
	r := &round{Mirror: m, ctx: ctx, file: m.file, next: describeMark(&mark), result: result}
	r.next.classes = m.state.Classes
	if m.file != nil {
		if err := r.upgrade(); err != nil {
			return err
		}
	}

	switch {
	case m.file == nil:
		r.next.round = 1
		err = m.createFile(r)
	case m.file.point() != r.next.point():
		r.next.round, r.next.rebuilt = m.file.round+1, m.file.rebuilt
		err = r.run(m.state.Published != m.file.point())
	case m.state.Published == r.next.point():
		return r.noteClasses()
	}
	if err != nil {
		return err
	}

	result.Changed = r.reader != nil
	if err := m.state.dropNotes(r.next.point()); err != nil {
		return err
	}
	r.file = m.file // a draft is closed by now
	return r.noteClasses()
}

func (m *Mirror) createFile(r *round) (err error) {
	draft := filepath.Join(m.path+StateSuffix, "draft.db")
	if r.file, err = createDraft(r.ctx, m.driver, draft); err != nil {
		return err
	}
	if err := r.run(true); err != nil {
		return errors.Join(err, r.file.conn.Close(), removeFiles(draft))
	}

	for _, class := range m.state.classes {
		const query = `SELECT 1 FROM _objects WHERE class = ? LIMIT 1`
		if row, err := r.file.queryRow(query, class); row == nil && err == nil {
			r.note("the backup has no object of class %s", class)
		}
	}
	if err := r.file.install(draft, m.path); err != nil {
		return err
	}
	if err := m.openFile(r.ctx); err != nil || m.file != nil {
		return err
	}
	return errors.New("it was removed as soon as it was created")
}

// damagedShown bounds Result.Damaged.
const damagedShown = 20

func (m *Mirror) listDamaged(r *Result) error {
	rows, err := m.file.queryRows(`SELECT class || '/' || key, error, count(*) OVER () FROM (
		SELECT class, key, error FROM _objects WHERE error IS NOT NULL UNION ALL
		SELECT class, key, 'facet ' || facet || ': ' || error FROM _facets WHERE error IS NOT NULL)
		ORDER BY class, key LIMIT ?`, int64(damagedShown))
	for _, row := range rows {
		r.Damaged = append(r.Damaged, Damage{asText(row[0]), asText(row[1])})
		r.DamagedCount = asInt(row[2])
	}
	return err
}

// fileError is a failure while the file is written.
type fileError struct{ error }

func (e fileError) Unwrap() error { return e.error }

// explain adds the file, and the remedy if err has none.
func (m *Mirror) explain(err error) error {
	_, ofState := errors.AsType[stateError](err)
	_, ofFile := errors.AsType[fileError](err)
	switch {
	case errors.Is(err, errInUse):
		err = fmt.Errorf("%w; stop that one, or choose another --out", err)
	case ofState:
		err = fmt.Errorf("%w; check the disk and its free space. If %s is damaged, remove it, and "+
			"the backup is read again", err, m.path+StateSuffix)
	case errors.Is(err, pagefile.ErrBusy):
		err = errLocked
	case ofFile && !errors.Is(err, shard.ErrUnknownRecord):
		err = fmt.Errorf("%w; check the disk and its free space, and drop an index or trigger of "+
			"yours that refuses rows. If the file is damaged, or one of its tables was changed, "+
			"remove it, repeat the command, and restart its readers", err)
	}
	return fmt.Errorf("cannot update %s: %w", m.cfg.Out, err)
}
