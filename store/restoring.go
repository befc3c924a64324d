package store

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
)

// What FORMAT has in place of the format's number, from the beginning of a restore until the
// directory has a cluster. With a number, a node would take the directory for that of a new node,
// and bring its shards into whatever cluster it joins.
const (
	stageRestoring = "restoring"
	stageRestored  = "restored"
)

// cutStage returns the stage that a FORMAT file names, if any, and the file without it.
func cutStage(b []byte) (stage string, plain []byte) {
	f := strings.Fields(string(b))
	switch {
	case slices.Contains(f, stageRestoring):
		return stageRestoring, nil
	case len(f) > 1 && f[1] == stageRestored:
		f[1] = strconv.Itoa(baseFormat)
		return stageRestored, []byte(strings.Join(f, " "))
	}
	return "", b
}

// CheckRestore returns an error if BeginRestore would refuse a directory for what it contains. It
// changes nothing.
func CheckRestore(dir string, opts Options) error {
	_, err := newEngine(dir, opts).checkRestore()
	return err
}

// TargetState is what a restore finds in its directory.
type TargetState int

const (
	TargetEmpty      TargetState = iota // or it does not exist
	TargetUnfinished                    // a restore has begun there
	TargetUsed                          // it has a node's data, a finished restore, or other files
	TargetStandby                       // it has the mark of Engine.KeepRestore
)

var errNotEmpty = errors.New("it is not empty")

// InspectTarget returns the state of a directory. It changes nothing.
func InspectTarget(dir string, opts Options) (TargetState, error) {
	e := newEngine(dir, opts)
	if _, err := e.checkRestore(); errors.Is(err, errNotEmpty) {
		return TargetUsed, nil
	} else if err != nil {
		return TargetUsed, err
	}

	b, err := e.readFile(fileFormat)
	if errors.Is(err, os.ErrNotExist) {
		return TargetEmpty, nil
	} else if err != nil {
		return TargetUsed, e.openError(err)
	}
	if _, ok := parseStandby(b); ok {
		return TargetStandby, nil
	}
	return TargetUnfinished, nil
}

func (e *Engine) checkRestore() (exists bool, _ error) {
	switch info, err := e.fs.Stat(e.dir); {
	case errors.Is(err, os.ErrNotExist):
		return false, nil
	case err != nil:
		return false, e.openError(err)
	case !info.IsDir():
		return false, fmt.Errorf("cannot restore into %s: it is a file; use another --data", e.dir)
	}
	names, err := e.fs.List(e.dir)
	if err != nil {
		return true, e.openError(err)
	}
	// A restore that ends before it has written FORMAT leaves the last three.
	names = slices.DeleteFunc(names, func(name string) bool {
		return name == dirLostFound || name == fileLock || name == filePID ||
			name == fileFormat+".tmp"
	})
	if len(names) == 0 {
		return true, nil
	}
	b, err := e.readFile(fileFormat)
	if isFailedRead(err) {
		return true, e.openError(err)
	}
	switch stage, _ := cutStage(b); stage {
	case stageRestoring:
		return true, nil
	case stageRestored:
		return true, fmt.Errorf("cannot restore into %s: %w, but holds a finished "+
			"restore; start a node on it, or use another --data", e.dir, errNotEmpty)
	}
	return true, fmt.Errorf("cannot restore into %s: %w (it contains %q); use an "+
		"empty or a new directory", e.dir, errNotEmpty, slices.Min(names))
}

// BeginRestore locks an empty or a new directory, and creates a database there. What an unfinished
// restore has left is removed. No node opens the directory until FinishRestore has returned.
func BeginRestore(dir string, opts Options) (*Engine, error) {
	e := newEngine(dir, opts)
	exists, err := e.checkRestore()
	if err == nil && !exists {
		err = e.prepareDir()
	}
	if err == nil {
		err = e.acquireLock()
	}
	if err != nil {
		return nil, err
	}
	if err := e.beginRestore(opts); err != nil {
		if e.db != nil {
			err = errors.Join(err, e.db.Close())
		}
		return nil, errors.Join(err, e.lock.Close())
	}
	return e, nil
}

func (e *Engine) beginRestore(opts Options) error {
	// Only the look under the lock counts: another restore may have finished since the first.
	if _, err := e.checkRestore(); err != nil {
		return err
	}
	switch b, err := e.readFile(fileFormat); {
	case isFailedRead(err):
		return e.openError(err)
	case strings.Contains(string(b), wordStandby):
		return fmt.Errorf("cannot restore into %s: it has become a standby; repeat the command", e.dir)
	}
	e.stage = stageRestoring
	if err := e.writeFile(fileFormat, []byte("ringfence-data "+stageRestoring+"\n")); err != nil {
		return err
	}
	for _, name := range []string{dirDatabase, fileWatermark} {
		if err := e.fs.RemoveAll(e.fs.PathJoin(e.dir, name)); err != nil {
			return e.openError(err)
		}
	}
	return e.openKnown(opts, 0)
}

// FinishRestore makes all that was written durable, with the settings of the cluster that the
// directory's node is to found. Only Close may follow.
func (e *Engine) FinishRestore(shards, replicas int, timing string) error {
	e.admin.Lock()
	defer e.admin.Unlock()
	id := Identity{Node: e.Identity().Node, Shards: shards, Replicas: replicas, Timing: timing}
	if err := e.put([]byte{spaceNode, nodeIdentity}, appendIdentity(nil, id)); err != nil {
		return err
	}
	// Pebble may mistake damage in its newest WAL for the end of it. In a table it finds the
	// damage.
	if err := dbOf(e).Flush(); err != nil {
		return e.openError(err)
	}
	e.stage = stageRestored
	return e.writeFile(fileFormat,
		fmt.Appendf(nil, "ringfence-data %s node %v\n", stageRestored, id.Node))
}

// Restored reports whether a restore has filled the directory, and Founded was not called yet.
func (e *Engine) Restored() bool {
	e.admin.Lock()
	defer e.admin.Unlock()
	return e.stage == stageRestored
}

// Founded makes a restored directory an ordinary one. Call it once its cluster is durable.
func (e *Engine) Founded() error {
	e.admin.Lock()
	defer e.admin.Unlock()
	if err := e.writeFormat(e.Identity().Node); err != nil {
		return err
	}
	e.stage = ""
	return nil
}
