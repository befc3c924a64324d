package setupcmd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
)

// machine is what differs between a server with systemd and --dir.
type machine interface {
	// listUnits returns further places at which a unit of the same name may be.
	listUnits() []string
	// chooseProgram returns the path at which the node's user can run this program. old is the last
	// choice, or "".
	chooseProgram(old string) (string, error)
	// canRun reports whether the node's user can run another program.
	canRun(path string) bool
	// makeDirs makes the directories in which the files and the data directory are.
	makeDirs(layout) error
	// prepare creates the node's user, and installs the program.
	prepare(ctx context.Context, program string) error
	// makeOwnDir makes a directory for the node's user, unless it exists and has files.
	makeOwnDir(dir string) error
	// canUse reports whether the node's user can read and write a directory.
	canUse(ctx context.Context, dir string) bool
	// findLostMount returns a mount point above a directory that should be mounted, and is not.
	findLostMount(dir string) string
	// start gives files to the node's user, and reports whether it has made the node run.
	start(ctx context.Context, own []string, changed bool) (bool, error)
	// stop stops the service, and leaves its unit.
	stop(ctx context.Context) error
	// runsOther reports whether the service runs another file than the program that is there now.
	runsOther(ctx context.Context, program string) bool
	// uninstall stops the service, and removes its unit.
	uninstall(ctx context.Context, unit string) error
}

func openMachine(dir string) (machine, layout, error) {
	if dir == "" {
		return openServer()
	}
	dir, err := filepath.Abs(dir)
	return directory{}, layout{dir, filepath.Join(dir, "node"), filepath.Join(dir, unitName)}, err
}

const unitName = "ringfence.service"

// directory is the machine of --dir, on which the node runs as the present user.
type directory struct{}

func (directory) listUnits() []string                   { return nil }
func (directory) canRun(string) bool                    { return true }
func (directory) makeDirs(l layout) error               { return os.MkdirAll(l.config, 0o700) }
func (directory) prepare(context.Context, string) error { return nil }
func (directory) makeOwnDir(dir string) error           { return os.MkdirAll(dir, 0o700) }

func (directory) start(context.Context, []string, bool) (bool, error) { return false, nil }

func (directory) stop(context.Context) error                     { return nil }
func (directory) findLostMount(string) string                    { return "" }
func (directory) runsOther(context.Context, string) bool         { return false }
func (directory) uninstall(_ context.Context, unit string) error { return removeFiles(unit) }

func (directory) chooseProgram(old string) (string, error) {
	if exists(old) {
		return old, nil
	}
	return os.Executable()
}

func (directory) canUse(_ context.Context, dir string) bool {
	_, unreadable := os.ReadDir(dir)
	f, err := os.CreateTemp(dir, ".tmp-") // a backup ignores such names
	return err == nil && errors.Join(unreadable, f.Close(), os.Remove(f.Name())) == nil
}

// isHidden reports whether the unit's ProtectHome or PrivateTmp hides a path from the service.
func isHidden(path string) bool {
	for _, dir := range []string{"/home", "/root", "/run/user", "/tmp", "/var/tmp"} {
		if rel, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(rel) {
			return true
		}
	}
	return false
}
