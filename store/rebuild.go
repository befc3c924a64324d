package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Rescue lets Open replace a damaged database with an empty one of the same node. That directory
// counts as one that has lost the end of its log, so the cluster gives it new replicas.
type Rescue struct {
	// Records names the records that the new database needs. They have a copy outside of it.
	Records []string
	// Approve reports whether the other nodes have all that the database has acknowledged. Open
	// calls it at most once. Without approval, Open goes on with the damaged database if it can.
	Approve func(Salvage) bool
}

// Salvage is what is known of a damaged directory without its database.
type Salvage struct {
	Identity Identity
	Records  map[string][]byte // of Rescue.Records
	Cause    string
	Rebuilds []Rebuild // the earlier ones
}

// Rebuild is one replacement of a database. The file REBUILDS has the last ones.
type Rebuild struct {
	At    time.Time `json:"at"`
	Cause string    `json:"cause"`
	// Folder is in the data directory, and is itself the damaged data directory.
	Folder string `json:"folder"`
	// IsUnfinished says that the new database is not complete. It has then never served.
	IsUnfinished bool `json:"unfinished,omitempty"`
}

const (
	folderPrefix = "damaged-"
	rebuildsKept = 10
)

// openOrRebuild returns e, or another engine with the same lock.
func (e *Engine) openOrRebuild(opts Options) (*Engine, error) {
	e.loadDamage()
	e.loadRebuilds()
	hasAsked := e.KnownDamage() != ""
	if n := len(e.rebuilds); n > 0 && e.rebuilds[n-1].IsUnfinished || hasAsked && e.mayRebuild() {
		return e.rebuild(opts)
	}

	err := e.openLocked(opts)
	if err == nil {
		return e, nil
	}
	err = e.abandon(err)

	// An unknown error of the database is damage too: a wrong byte can cause any.
	if !e.NoteDamage(err) && Damage(err) != nil && errors.Is(err, syscall.EIO) {
		e.remember(Damage(err))
	}
	if hasAsked || e.KnownDamage() == "" || !e.mayRebuild() {
		return e, err
	}
	return e.rebuild(opts)
}

// abandon closes the database of an engine that has failed to open.
func (e *Engine) abandon(err error) error {
	if e.db != nil {
		err = errors.Join(err, e.db.Close())
		e.db = nil
	}
	return err
}

// mayRebuild asks for approval, and then adds an unfinished rebuild.
func (e *Engine) mayRebuild() bool {
	if e.rescue.Approve == nil {
		return false
	}
	id, records, err := e.readMember()
	if err != nil {
		e.log.Warn("cannot rebuild the damaged data directory", "dir", e.dir, "error", err)
		return false
	}
	if !e.rescue.Approve(Salvage{id, records, e.KnownDamage(), e.Rebuilds()}) {
		return false
	}

	now := time.Now().UTC()
	e.rebuilds = append(e.rebuilds[max(len(e.rebuilds)-rebuildsKept+1, 0):], Rebuild{At: now,
		Cause: e.KnownDamage(), Folder: fmt.Sprint(folderPrefix, now.UnixNano()), IsUnfinished: true})
	return true
}

// rebuild does the last of e.rebuilds. After a crash, the next start does it again.
func (e *Engine) rebuild(opts Options) (*Engine, error) {
	fresh := newEngine(e.dir, opts)
	fresh.lock, fresh.rebuilds, fresh.isRebuilt = e.lock, e.rebuilds, true
	r := &fresh.rebuilds[len(fresh.rebuilds)-1]

	id, records, err := fresh.readMember()
	if err == nil {
		err = fresh.saveRebuilds()
	}
	if err == nil {
		err = fresh.setAside(r.Folder, id)
	}
	if err == nil {
		err = fresh.createAgain(opts, id, records)
	}
	if err == nil {
		r.IsUnfinished = false
		err = fresh.saveRebuilds()
	}
	if err != nil {
		return fresh, fresh.abandon(e.openError(fmt.Errorf("cannot rebuild it: %w", err)))
	}

	e.log.Warn("the data directory was damaged, and is rebuilt from the other nodes", "dir", e.dir,
		"cause", r.Cause, "kept", e.fs.PathJoin(e.dir, r.Folder), "advice", "check the disk")
	return fresh, fresh.finishOpen()
}

// setAside moves the damaged files into a folder. The database goes last, so once the folder has
// one, any other is that of an interrupted rebuild.
func (e *Engine) setAside(folder string, id Identity) error {
	to, db := e.fs.PathJoin(e.dir, folder), e.fs.PathJoin(e.dir, dirDatabase)
	if _, err := e.fs.Stat(e.fs.PathJoin(to, dirDatabase)); err == nil {
		return e.fs.RemoveAll(db)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	if err := errors.Join(e.fs.MkdirAll(to, 0o700), e.fs.MkdirAll(db, 0o700)); err != nil {
		return err
	}
	if err := e.syncDir(e.dir); err != nil {
		return err
	}
	for name, text := range map[string][]byte{fileFormat: formatFile(id.Node), fileLock: nil} {
		if err := e.replaceFile(e.fs.PathJoin(folder, name), text); err != nil {
			return err
		}
	}

	for _, name := range []string{fileDamaged, fileWatermark, dirDatabase} {
		err := e.fs.Rename(e.fs.PathJoin(e.dir, name), e.fs.PathJoin(to, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := errors.Join(e.syncDir(to), e.syncDir(e.dir)); err != nil {
			return err
		}
	}
	return nil
}

// createAgain makes the new database.
//
// The rule: the watermark says that all is lost before the database has the node's identity. Any
// version that opened it otherwise would create the node's replicas anew, and they would vote
// twice.
func (e *Engine) createAgain(opts Options, id Identity, records map[string][]byte) error {
	e.watermark = watermark{lost: true}
	if err := e.writeFile(fileWatermark, appendWatermark(nil, e.watermark)); err != nil {
		return err
	}
	if err := openDatabase(e, pebbleOptions(e, opts, false)); err != nil {
		return err
	}
	if err := e.PutRecords(records); err != nil {
		return err
	}
	if err := e.put([]byte{spaceNode, nodeIdentity}, appendIdentity(nil, id)); err != nil {
		return err
	}
	if err := e.loadIdentity(0); err != nil {
		return err
	}
	return e.loadJournal()
}

// loadRebuilds reads the file. Without it, the disk counts as one that has never failed.
func (e *Engine) loadRebuilds() {
	b, err := e.readFile(fileRebuilds)
	if err != nil || json.Unmarshal(b, &e.rebuilds) != nil {
		e.rebuilds = nil
	}
	e.rebuilds = slices.DeleteFunc(e.rebuilds, func(r Rebuild) bool { return !isFolder(r.Folder) })
}

func isFolder(name string) bool {
	number, ok := strings.CutPrefix(name, folderPrefix)
	return ok && number != "" && strings.Trim(number, "0123456789") == ""
}

func (e *Engine) saveRebuilds() error {
	b, err := json.Marshal(e.rebuilds)
	if err != nil {
		return err
	}
	return e.writeFile(fileRebuilds, append(b, '\n'))
}

// Rebuilds returns the last rebuilds of the directory, the newest last.
func (e *Engine) Rebuilds() []Rebuild { return slices.Clone(e.rebuilds) }

// IsRebuilt reports whether Open has replaced the database.
func (e *Engine) IsRebuilt() bool { return e.isRebuilt }

// ListDamagedFolders returns the folders that rebuilds have left, with the times of those.
func (e *Engine) ListDamagedFolders() (map[string]time.Time, error) {
	names, err := e.fs.List(e.dir)
	folders := map[string]time.Time{}
	for _, name := range names {
		var nanos int64
		if _, err := fmt.Sscanf(name, folderPrefix+"%d", &nanos); err == nil && isFolder(name) {
			folders[name] = time.Unix(0, nanos)
		}
	}
	return folders, err
}

// RemoveDamagedFolder deletes one of ListDamagedFolders.
func (e *Engine) RemoveDamagedFolder(name string) error {
	if !isFolder(name) {
		return fmt.Errorf("store: %q is not a folder of damaged files", name)
	}
	return e.fs.RemoveAll(e.fs.PathJoin(e.dir, name))
}
