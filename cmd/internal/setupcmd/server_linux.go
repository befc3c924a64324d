package setupcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/ringfence/ringfence/store/backup/bucket"
)

const (
	userName = "ringfence"
	stateDir = "/var/lib/ringfence" // the unit's StateDirectory
)

// server is a machine with systemd, on which setup runs as root.
type server struct{}

func openServer() (machine, layout, error) {
	var err error
	if _, missing := exec.LookPath("systemctl"); missing != nil {
		err = errors.New("this machine has no systemd; pass --dir to write only the files")
	} else if os.Geteuid() != 0 {
		err = errors.New("only root can add a service; use sudo, or pass --dir to write only " +
			"the files")
	}
	l := layout{"/etc/ringfence", stateDir + "/node", "/etc/systemd/system/" + unitName}
	return server{}, l, err
}

func (server) listUnits() []string {
	return []string{"/usr/lib/systemd/system/" + unitName, "/lib/systemd/system/" + unitName}
}

func (server) chooseProgram(old string) (string, error) {
	self, err := os.Executable()
	switch {
	case exists(old):
		return old, nil
	case err != nil || isPublic(self):
		return self, err
	}
	path := filepath.Join("/usr/local/bin", filepath.Base(self))
	if there, err := os.ReadFile(path); err == nil {
		if own, err := os.ReadFile(self); err != nil || !bytes.Equal(own, there) || !isPublic(path) {
			return "", fmt.Errorf("the service cannot run %s, and %s is in the way; run "+
				"`install %[1]s %[2]s`, and repeat the command", self, path)
		}
	}
	return path, nil
}

func (server) canRun(path string) bool {
	target, err := filepath.EvalSymlinks(path)
	return err == nil && isPublic(path) && isPublic(target)
}

// isPublic reports whether the service can run a program.
func isPublic(path string) bool {
	for at := path; at != "/"; at = filepath.Dir(at) {
		if info, err := os.Stat(at); err != nil || info.Mode()&0o001 == 0 {
			return false
		}
	}
	return !isHidden(path)
}

func (server) makeDirs(l layout) error {
	// The umask of root must not lock the service out. The files have modes of their own.
	return errors.Join(os.MkdirAll(l.config, 0o755), os.Chmod(l.config, 0o755),
		os.MkdirAll(stateDir, 0o700), os.MkdirAll(filepath.Dir(l.unit), 0o755))
}

func (server) prepare(ctx context.Context, program string) error {
	if _, err := user.Lookup(userName); err != nil {
		if err := runTool(ctx, "useradd", "--system", "--user-group", "--no-create-home",
			"--home-dir", stateDir, "--shell", "/usr/sbin/nologin", userName); err != nil {
			return err
		}
	}
	if exists(program) {
		return nil
	}
	b, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		return err
	}
	return writeFile(program, b, 0o755)
}

func findUser() (*syscall.Credential, error) {
	u, err := user.Lookup(userName)
	if err != nil {
		return nil, fmt.Errorf("%w; create it with `useradd --system %s`", err, userName)
	}
	groups, _ := u.GroupIds() // without them, it has only its own
	var ids []uint32
	for _, text := range slices.Concat([]string{u.Uid, u.Gid}, groups) {
		id, _ := strconv.ParseUint(text, 10, 32)
		ids = append(ids, uint32(id))
	}
	if ids[0] == 0 {
		return nil, fmt.Errorf("the user %s is root; give it an ID of its own", userName)
	}
	return &syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}, nil
}

func (server) makeOwnDir(dir string) error {
	entries, _ := os.ReadDir(dir)
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
		return nil
	}
	u, err := findUser()
	if err != nil {
		return err
	}
	defer syscall.Umask(syscall.Umask(0o022)) // the user must get through the parents
	err = errors.Join(os.MkdirAll(filepath.Dir(dir), 0o755), os.MkdirAll(dir, 0o700))
	_ = os.Chown(dir, int(u.Uid), int(u.Gid)) // NFS may refuse root; canUse decides
	return err
}

func (server) canUse(ctx context.Context, dir string) bool {
	u, err := findUser()
	c := exec.CommandContext(ctx, "test", "-r", dir, "-a", "-w", dir, "-a", "-x", dir)
	c.Dir, c.SysProcAttr = "/", &syscall.SysProcAttr{Credential: u}
	return err == nil && !isHidden(dir) && c.Run() == nil
}

func (server) findLostMount(dir string) string { return bucket.FindLostMount(dir) }

func (server) start(ctx context.Context, own []string, changed bool) (bool, error) {
	u, err := findUser()
	for _, path := range own {
		if err == nil {
			err = giveAway(path, u)
		}
	}
	steps := [][]string{{"start", unitName}}
	if changed {
		steps = [][]string{{"daemon-reload"}, {"enable", unitName}, {"restart", unitName}}
	}
	for _, args := range steps {
		if err == nil {
			err = runTool(ctx, "systemctl", args...)
		}
	}
	if err != nil {
		return false, fmt.Errorf("%w; %s", err, readTheLog)
	}
	return true, nil
}

func (server) stop(ctx context.Context) error { return runTool(ctx, "systemctl", "stop", unitName) }

func (server) runsOther(ctx context.Context, program string) bool {
	pid, _ := exec.CommandContext(ctx, "systemctl", "show", "--property=MainPID", "--value",
		unitName).Output()
	running, notRunning := os.Stat("/proc/" + strings.TrimSpace(string(pid)) + "/exe")
	installed, err := os.Stat(program)
	return err == nil && notRunning == nil && !os.SameFile(running, installed)
}

func (server) uninstall(ctx context.Context, unit string) error {
	if !exists(unit) {
		return nil
	}
	if err := runTool(ctx, "systemctl", "disable", "--now", unitName); err != nil {
		return err
	}

	_ = runTool(ctx, "systemctl", "reset-failed", unitName) // an error says that it has not failed
	if err := os.Remove(unit); err != nil {
		return err
	}
	return runTool(ctx, "systemctl", "daemon-reload")
}

// giveAway gives a file or a tree to a user. That user may already own parts of it, so no link may
// lead root outside.
func giveAway(path string, u *syscall.Credential) error {
	dir, start := path, "."
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		dir, start = filepath.Split(path)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return fs.WalkDir(root.FS(), start, func(name string, _ fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = root.Lstat(name)
		}
		if err == nil && info.Sys().(*syscall.Stat_t).Uid != u.Uid {
			err = root.Lchown(name, int(u.Uid), int(u.Gid))
		}
		if errors.Is(err, fs.ErrNotExist) { // a running node removes files
			return nil
		}
		return err
	})
}

func runTool(ctx context.Context, name string, args ...string) error {
	out, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		return fmt.Errorf("`%s %s` failed: %w: %s", name, strings.Join(args, " "), err,
			bytes.TrimSpace(out))
	}
	return nil
}
