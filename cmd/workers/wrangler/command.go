package wrangler

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell/system"
)

// command is the key build.
type command struct {
	line, dir string
	watched   []string
}

func (p *Project) readCommand(v *value) {
	p.only(v, "command", "cwd", "watch_dir")
	c := command{line: v.get("command").text(), dir: from(p.dir, v.get("cwd").text())}
	if c.line == "" {
		return
	}
	dirs := []string{"src"}
	if w := v.get("watch_dir"); w != nil {
		if one, ok := w.is.(string); ok {
			dirs = []string{one}
		} else {
			dirs = w.texts()
		}
	}
	for _, dir := range dirs {
		c.watched = append(c.watched, from(p.dir, dir))
	}
	p.command, p.Trees = c, append(p.Trees, c.watched...)
}

// RunCommand runs build.command, if the project has one.
func (p *Project) RunCommand(ctx context.Context) error {
	if p.command.line == "" {
		return nil
	}
	var path []string
	for dir := p.command.dir; ; dir = filepath.Dir(dir) { // as `npm run` does
		path = append(path, filepath.Join(dir, "node_modules", ".bin"))
		if dir == filepath.Dir(dir) {
			break
		}
	}
	purpose := "deploy"
	if p.o.Dev {
		purpose = "dev"
	}
	c := system.ShellCommand(ctx, p.command.line)
	c.Dir, c.Stdout, c.Stderr = p.command.dir, p.o.Output, p.o.Output
	c.Env = c.Environ()
	for name, value := range p.environ {
		if os.Getenv(name) == "" && !strings.Contains(value, "\x00") {
			c.Env = append(c.Env, name+"="+value)
		}
	}
	c.Env = append(c.Env, "WRANGLER_COMMAND="+purpose,
		"PATH="+strings.Join(append(path, os.Getenv("PATH")), string(os.PathListSeparator)))
	c.WaitDelay = time.Second // a daemon that it has started may keep the output open
	if err := system.RunTree(c); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("cannot build the project: build.command `%s`: %w", p.command.line, err)
	}
	return nil
}

// CommandState returns a text that changes with build.command and the files of build.watch_dir.
// The command's own output changes the project too, and must not start it again.
func (p *Project) CommandState() string {
	h := sha256.New()
	fmt.Fprintf(h, "%q %q", p.command.line, p.command.dir)
	for _, root := range p.command.watched {
		if real, err := filepath.EvalSymlinks(root); err == nil {
			root = real
		}
		_ = filepath.WalkDir(root, func(file string, e fs.DirEntry, err error) error {
			switch {
			case err != nil: // it counts as absent
			case e.IsDir() && file != root &&
				(e.Name()[0] == '.' || e.Name() == "node_modules" || p.isData(file)):
				return fs.SkipDir
			case e.Type().IsRegular():
				if f, err := os.Open(file); err == nil {
					n, _ := io.Copy(h, f)
					fmt.Fprintf(h, "%q %d", file, n)
					f.Close()
				}
			}
			return nil
		})
	}
	return string(h.Sum(nil))
}

// isData reports whether a directory has the objects of `dev`.
func (p *Project) isData(dir string) bool {
	if filepath.Base(dir) == ".ringfence" {
		return true
	}
	data, err := realPath(p.o.Data)
	return p.o.Data != "" && err == nil && data == dir
}
