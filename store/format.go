package store

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/ring"
)

// The formats of a data directory. The engine refuses any other.
const (
	baseFormat   = 2 // of new directories and those of earlier releases, which open it too
	raisedFormat = 3 // see RaiseFormat
)

// RaiseFormat durably marks the directory so that earlier releases refuse it. Call it before
// storing anything that they would misread.
func (e *Engine) RaiseFormat() error {
	e.admin.Lock()
	defer e.admin.Unlock()
	if e.IsRaised() {
		return nil
	}
	if e.stage != "" {
		return fmt.Errorf("cannot raise the format of %s: its restore has no cluster yet", e.dir)
	}

	// A failed fsync need not end the process: the next call writes the whole file again.
	if err := e.replaceFile(fileFormat, formatFile(e.Identity().Node, raisedFormat)); err != nil {
		return err
	}
	e.isRaised.Store(true)
	return nil
}

// IsRaised reports whether RaiseFormat has marked the directory.
func (e *Engine) IsRaised() bool { return e.isRaised.Load() }

func (e *Engine) format() int {
	if e.IsRaised() {
		return raisedFormat
	}
	return baseFormat
}

// readFormat returns the node in the FORMAT file, or 0 if there is no such file yet.
func (e *Engine) readFormat() (ring.NodeID, error) {
	b, err := e.readFile(fileFormat)
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, e.openError(err)
	}
	if _, ok := parseStandby(b); ok {
		return 0, fmt.Errorf("data directory %s holds a standby, a restore that has not finished: "+
			"to take over, run `setup --take-over`, or else the command restore again with "+
			"--replace in place of --follow", e.dir)
	}
	if e.stage, b = cutStage(b); e.stage == stageRestoring {
		return 0, fmt.Errorf("data directory %s holds a restore that has not finished: "+
			"run the command restore again", e.dir)
	}
	n, format, err := parseFormat(b)
	switch {
	case err != nil:
		return 0, e.Damaged(fmt.Errorf("%s: %w", fileFormat, err))
	case format != baseFormat && format != raisedFormat:
		return 0, fmt.Errorf("data directory %s has format %d, and this version reads formats %d "+
			"and %d: run the version that wrote it", e.dir, format, baseFormat, raisedFormat)
	}
	e.isRaised.Store(format == raisedFormat)
	return n, nil
}

// parseFormat parses the FORMAT file of a directory of any format.
func parseFormat(b []byte) (n ring.NodeID, format uint64, err error) {
	f := strings.Fields(string(b))
	if len(f) != 4 || f[0] != "ringfence-data" || f[2] != "node" {
		return 0, 0, errors.New("its text is not the one that Ringfence writes")
	}
	if format, err = strconv.ParseUint(f[1], 10, 32); err != nil {
		return 0, 0, err
	}
	n, err = ring.ParseNodeID(f[3])
	return n, format, err
}

// unfinished reports whether the directory, which has no FORMAT file, was certainly never in use,
// because its first Open did not return.
func (e *Engine) unfinished() bool {
	names, err := e.fs.List(e.dir)
	return err == nil && !slices.Contains(names, fileWatermark) &&
		!slices.Contains(names, fileFormat) && !slices.Contains(names, fileMember)
}

func (e *Engine) writeFormat(n ring.NodeID) error {
	return e.writeFile(fileFormat, formatFile(n, e.format()))
}

func formatFile(n ring.NodeID, format int) []byte {
	return fmt.Appendf(nil, "ringfence-data %d node %v\n", format, n)
}
