package store

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/ring"
)

// wordStandby follows stageRestoring in FORMAT if the restore follows a backup, and is continued
// rather than begun again.
const wordStandby = "standby"

// parseStandby returns the node that the FORMAT file of a standby names.
func parseStandby(b []byte) (ring.NodeID, bool) {
	f := strings.Fields(string(b))
	if len(f) != 5 || !slices.Equal(f[1:4], []string{stageRestoring, wordStandby, "node"}) {
		return 0, false
	}
	n, err := ring.ParseNodeID(f[4])
	return n, err == nil
}

// IsStandby reports whether [Engine.KeepRestore] has marked a directory, and it is not finished.
// It reports false if the mark cannot be read, and [BeginRestore] then refuses the directory. Other
// decisions need [InspectTarget].
func IsStandby(dir string, opts Options) bool {
	b, _ := newEngine(dir, opts).readFile(fileFormat)
	_, ok := parseStandby(b)
	return ok
}

// KeepRestore marks the directory of BeginRestore as a standby's, which [OpenStandby] opens again.
// What was committed before must be durable.
func (e *Engine) KeepRestore() error {
	return e.writeFile(fileFormat, fmt.Appendf(nil, "ringfence-data %s %s node %v\n",
		stageRestoring, wordStandby, e.Identity().Node))
}

// OpenStandby locks and opens the directory of a standby, as BeginRestore had returned it.
func OpenStandby(dir string, opts Options) (*Engine, error) {
	e := newEngine(dir, opts)
	if err := e.acquireLock(); err != nil {
		return nil, err
	}

	b, err := e.readFile(fileFormat)
	if isFailedRead(err) {
		return nil, errors.Join(e.openError(err), e.lock.Close())
	}
	node, ok := parseStandby(b)
	if !ok {
		return nil, errors.Join(fmt.Errorf("%s is no longer a standby: another restore has "+
			"finished it", dir), e.lock.Close())
	}

	e.stage = stageRestoring
	if err := e.loadDamage(); err != nil {
		return nil, errors.Join(err, e.lock.Close())
	}
	if err := e.openKnown(opts, node); err != nil {
		return nil, errors.Join(e.abandon(err), e.lock.Close())
	}
	return e, nil
}

// EstimateState returns about how many bytes the shards' data takes on disk. It reads none of it.
func (e *Engine) EstimateState() uint64 {
	c := e.measureContents()
	return c.state + c.wal
}
