package store

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// Rescue lets Open replace a damaged database with an empty one of the same node. That directory
// counts as one that has lost the end of its log, so the cluster gives it new replicas.
type Rescue struct {
	// Records names the records that the new database needs. They have a copy outside of it.
	Records []string
	// Approve reports whether the other nodes have all that the database has acknowledged. Open
	// calls it at most once. Without approval, Open goes on with the damaged database if it can.
	Approve func(Salvage) bool
	// Choose, if not nil, is called instead of Approve: before Open tries a database with known
	// damage, and after one has failed to open.
	Choose func(Salvage) Cure
}

// Cure is what Open does with a damaged database.
type Cure uint8

// The results of Rescue.Choose.
const (
	CureNone    Cure = iota // continue with it, if it opens
	CureRebuild             // replace it with an empty one of the same node
	CureNewNode             // replace it with an empty one of a new node: see PlanNewNode
)

// chooser returns Choose, or else Approve in its form.
func (r Rescue) chooser() func(Salvage) Cure {
	if r.Choose != nil {
		return r.Choose
	}

	return func(s Salvage) Cure {
		approve := r.Approve
		r.Approve = nil
		if approve != nil && s.Identity.Node != 0 && approve(s) {
			return CureRebuild
		}
		return CureNone
	}
}

// Salvage is what is known of a damaged directory without its database.
type Salvage struct {
	Identity Identity          // zero if the file MEMBER cannot be read
	Records  map[string][]byte // of Rescue.Records
	Cause    string
	Rebuilds []Rebuild // the earlier ones

	IsLasting   bool // see Engine.IsDamageLasting
	FailsToOpen bool
	IsReadError bool // it fails to open because the disk returns an error
}

// Rebuild is one replacement of a database. The file REBUILDS has the last ones.
type Rebuild struct {
	At    time.Time `json:"at"`
	Cause string    `json:"cause"`
	// Folder is in the data directory, and is itself the damaged data directory.
	Folder string `json:"folder"`
	// IsUnfinished says that the new database is not complete. It has then never served.
	IsUnfinished bool `json:"unfinished,omitempty"`
	// NewNode is the node of the new database, if that is another one.
	NewNode ring.NodeID `json:"new_node,omitempty"`
}

const (
	folderPrefix = "damaged-"
	rebuildsKept = 10
	recordFormer = "former-node"

	// A rebuild is repeated after an error of the disk, which may pass.
	rebuildPatience = 30 * time.Second
	rebuildPause    = time.Second
)

// openOrRebuild returns e, or another engine with the same lock.
func (e *Engine) openOrRebuild(opts Options) (*Engine, error) {
	if err := cmp.Or(e.loadDamage(), e.loadRebuilds()); err != nil {
		return e, err
	}
	if n := len(e.rebuilds); n > 0 && e.rebuilds[n-1].IsUnfinished {
		return e.rebuild(opts, e.rebuilds)
	}
	choose := e.rescue.chooser()
	if e.KnownDamage() != "" {
		if c := choose(e.salvage(nil)); c != CureNone {
			return e.cure(opts, c)
		}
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
	if e.KnownDamage() != "" && Damage(err) != nil {
		if c := choose(e.salvage(err)); c != CureNone {
			return e.cure(opts, c)
		}
	}
	return e, err
}

// abandon closes the database of an engine that has failed to open.
func (e *Engine) abandon(err error) error {
	if e.db != nil {
		err = errors.Join(err, e.db.Close())
		e.db = nil
	}
	return err
}

// salvage describes the damaged directory. errOpen is nil if the database has not been tried.
func (e *Engine) salvage(errOpen error) Salvage {
	s := Salvage{Cause: e.KnownDamage(), Rebuilds: e.Rebuilds(), IsLasting: e.IsDamageLasting()}
	s.FailsToOpen = errOpen != nil
	s.IsReadError = isDiskError(errOpen)

	id, records, err := e.readMember()
	if err == nil {
		s.Identity, s.Records = id, records
	} else if len(e.rescue.Records) > 0 {
		e.log.Warn("cannot rebuild the damaged data directory", "dir", e.dir, "error", err)
	}
	return s
}

// isDiskError reports whether the disk has returned an error, and not wrong bytes.
func isDiskError(err error) bool {
	if r, ok := errors.AsType[*readError](err); ok { // it hides its cause from Pebble
		err = r.err
	}
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.ESTALE)
}

func (e *Engine) cure(opts Options, c Cure) (*Engine, error) {
	rebuilds, err := e.withUnfinished(c)
	if err != nil {
		return e, err
	}
	return e.rebuild(opts, rebuilds)
}

// PlanNewNode has the next Open set the database aside, and create an empty one for a new node of
// the same cluster, with the Rescue.Records. Call it only when the cluster has forgotten this node.
func (e *Engine) PlanNewNode() error {
	e.watermarkMu.Lock()
	defer e.watermarkMu.Unlock()
	if err := e.writeMember(); err != nil && !e.CanRebuild() {
		return err
	}

	rebuilds, err := e.withUnfinished(CureNewNode)
	if err != nil {
		return err
	}
	return e.saveRebuilds(rebuilds)
}

// withUnfinished returns the directory's rebuilds, and one more.
func (e *Engine) withUnfinished(c Cure) (rebuilds []Rebuild, err error) {
	now := time.Now().UTC()
	r := Rebuild{At: now, Cause: e.KnownDamage(), Folder: fmt.Sprint(folderPrefix, now.UnixNano()),
		IsUnfinished: true}
	if c == CureNewNode {
		r.NewNode, err = newNodeID()
	}
	return append(e.Rebuilds()[max(len(e.rebuilds)-rebuildsKept+1, 0):], r), err
}

// rebuild does the last of the rebuilds. After a crash, the next start does it again.
//
// An error of the disk is no damage of the new database, which has never served and can be created
// again. So it must not lead to the advice for damage, which is to give the directory up.
func (e *Engine) rebuild(opts Options, rebuilds []Rebuild) (*Engine, error) {
	began := time.Now()
	for try := 0; ; try++ {
		fresh, err := e.tryRebuild(opts, rebuilds)
		if !isDiskError(err) {
			return fresh, err
		}

		cause := cmp.Or(Damage(err), err)
		if time.Since(began) >= rebuildPatience {
			return fresh, &shortageError{"cannot rebuild data directory " + e.dir + ", whose disk " +
				"reports errors: check the disk (dmesg, smartctl) and start the node again", cause}
		}
		if try == 0 {
			e.log.Warn("cannot rebuild the data directory; retrying", "dir", e.dir,
				"error", cause.Error())
		}
		time.Sleep(rebuildPause)
	}
}

func (e *Engine) tryRebuild(opts Options, rebuilds []Rebuild) (*Engine, error) {
	last := len(rebuilds) - 1
	r := rebuilds[last]
	r.IsUnfinished = false
	fresh := newEngine(e.dir, opts)
	fresh.lock = e.lock
	fresh.isRebuilt = r.NewNode == 0
	fresh.rebuilds = slices.Clone(rebuilds[:last])
	if r.Cause != "" { // an absence says nothing about the disk
		fresh.rebuilds = append(fresh.rebuilds, r)
	}

	// The new database keeps the format. If FORMAT is the damaged file, the node raises it again.
	b, _ := fresh.readFile(fileFormat)
	_, format, _ := parseFormat(b)
	fresh.isRaised.Store(format == raisedFormat)

	id, records, err := fresh.readMember()
	if err == nil {
		err = fresh.saveRebuilds(rebuilds)
	}
	if err == nil {
		err = fresh.setAside(r.Folder, id)
	}
	if err == nil && r.NewNode != 0 {
		records[recordFormer] = []byte(id.Node.String())
		id.Node = r.NewNode
	}
	if err == nil {
		err = fresh.createAgain(opts, id, records)
	}
	if err == nil {
		err = fresh.finishOpen()
	}
	if err == nil {
		err = fresh.readBack(records)
	}
	if err == nil && r.NewNode != 0 {
		err = fresh.writeMember()
	}
	if err == nil {
		err = fresh.saveRebuilds(fresh.rebuilds)
	}
	if err != nil {
		return fresh, fresh.abandon(e.openError(fmt.Errorf("cannot rebuild it: %w", err)))
	}

	log := e.log.With("dir", e.dir, "kept", e.fs.PathJoin(e.dir, r.Folder))
	if r.Cause != "" {
		log.Warn("the data directory was damaged, and is rebuilt from the other nodes",
			"cause", r.Cause, "advice", "check the disk")
	}
	if r.NewNode != 0 {
		log.Warn("the cluster has replaced this node, so it joins as a new one", "node", r.NewNode)
	}
	return fresh, nil
}

// setAside moves the damaged files into a folder. The database goes last, so once the folder has
// one, any other is that of an interrupted rebuild, and so is the damage that the directory
// records.
func (e *Engine) setAside(folder string, id Identity) error {
	to, db := e.fs.PathJoin(e.dir, folder), e.fs.PathJoin(e.dir, dirDatabase)
	if _, err := e.fs.Stat(e.fs.PathJoin(to, dirDatabase)); err == nil {
		return errors.Join(e.fs.RemoveAll(db), e.writeSuspects(nil))
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	if err := errors.Join(e.fs.MkdirAll(to, 0o700), e.fs.MkdirAll(db, 0o700)); err != nil {
		return err
	}
	if err := e.syncDir(e.dir); err != nil {
		return err
	}
	files := map[string][]byte{fileFormat: formatFile(id.Node, e.format()), fileLock: nil}
	for name, text := range files {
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
// twice. A new node has had no replicas.
func (e *Engine) createAgain(opts Options, id Identity, records map[string][]byte) error {
	e.watermark = watermark{lost: e.isRebuilt}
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

// readBack reads the records from the new database's table. The node cannot start without them, and
// would take a failed read for damage.
func (e *Engine) readBack(records map[string][]byte) error {
	for name := range records {
		if _, _, err := e.Record(name); err != nil {
			return err
		}
	}
	return nil
}

// loadRebuilds reads the file. Without it, the disk counts as one that has never failed.
func (e *Engine) loadRebuilds() error {
	b, err := e.readFile(fileRebuilds)
	if isFailedRead(err) { // the file may say that the database is half made
		return e.openError(err)
	}

	if err != nil || json.Unmarshal(b, &e.rebuilds) != nil {
		e.rebuilds = nil
	}
	e.rebuilds = slices.DeleteFunc(e.rebuilds, func(r Rebuild) bool { return !isFolder(r.Folder) })
	return nil
}

func isFolder(name string) bool {
	number, ok := strings.CutPrefix(name, folderPrefix)
	return ok && number != "" && strings.Trim(number, "0123456789") == ""
}

func (e *Engine) saveRebuilds(rebuilds []Rebuild) error {
	b, err := json.Marshal(rebuilds)
	if err != nil {
		return err
	}
	return e.writeFile(fileRebuilds, append(b, '\n'))
}

// Rebuilds returns the last rebuilds of the directory, the newest last.
func (e *Engine) Rebuilds() []Rebuild { return slices.Clone(e.rebuilds) }

// FormerNode returns the node whose database this one has replaced as a new node, or 0.
func (e *Engine) FormerNode() ring.NodeID {
	b, _, _ := e.Record(recordFormer)
	id, _ := ring.ParseNodeID(string(b))
	return id
}

// IsRebuilt reports whether Open has replaced the database with one of the same node.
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
