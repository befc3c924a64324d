package contexts

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/transport/saved"
)

// Context is a saved login.
type Context struct {
	Name        string   `json:"name"`
	Servers     []string `json:"servers"`
	Holder      string   `json:"holder"` // ROLE/NAME of the token
	Token       string   `json:"token"`
	Directories []string `json:"directories"`
}

// File has a user's contexts.
type File struct {
	Contexts []Context `json:"contexts"`
}

// FindPath returns the path of the user's file, which need not exist.
func FindPath() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "ringfence", "contexts.json"), err
}

// Read returns the user's file. It is empty if there is none, or the user has no home.
func Read() (*File, error) {
	f := new(File)
	path, err := FindPath()
	if err != nil {
		return f, nil
	}
	b, err := os.ReadFile(path)
	// Another login may have made the file since.
	if errors.Is(err, os.ErrNotExist) || err != nil && !exists(path) {
		return f, nil // a service may run with the home of another user, or with /dev/null
	} else if err != nil {
		return nil, fmt.Errorf("cannot read the saved logins: %w", err)
	}
	if b, err = saved.ToUTF8(b); err != nil {
		return nil, fmt.Errorf("cannot read the saved logins: %s %w", path, err)
	}
	if json.Unmarshal(b, f) != nil {
		// The parser's error could quote a token.
		return nil, fmt.Errorf("cannot read the saved logins: %s is damaged; delete it, and log "+
			"in again", path)
	}
	return f, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// lockTime is how long Update waits for other commands.
const lockTime = 5 * time.Second

// Update changes the user's file. It holds a lock, or one of two logins would be lost, and its
// directory would use the context of a parent.
func Update(change func(*File)) error {
	path, err := FindPath()
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o700)
	}
	if err != nil {
		return fmt.Errorf("cannot save the login: %w", err)
	}
	// A file system without locks must not keep its user from logging in.
	for began := time.Now(); time.Since(began) < lockTime; time.Sleep(10 * time.Millisecond) {
		if lock, err := vfs.Default.Lock(filepath.Join(filepath.Dir(path), ".lock")); err == nil {
			defer lock.Close()
			break
		}
	}
	f, err := Read()
	if err != nil {
		return err
	}
	change(f)
	return f.write(path)
}

// write replaces the user's file. Only the user can read it.
func (f *File) write(path string) error {
	text, err := json.MarshalIndent(f, "", "  ")
	if err == nil {
		err = system.ReplaceFile(path, append(text, '\n'), 0o600)
	}
	if err != nil {
		return fmt.Errorf("cannot save the login: %w", err)
	}
	return nil
}

// Get returns the context with a name, or nil.
func (f *File) Get(name string) *Context {
	if i := slices.IndexFunc(f.Contexts, func(c Context) bool { return c.Name == name }); i >= 0 {
		return &f.Contexts[i]
	}
	return nil
}

// Find is Get with an error that lists the names.
func (f *File) Find(name string) (*Context, error) {
	if c := f.Get(name); c != nil {
		return c, nil
	}
	return nil, fmt.Errorf("there is no context %q; %s", name, f.Advise())
}

// Advise says how to get a context.
func (f *File) Advise() string {
	var names []string
	for _, c := range f.Contexts {
		names = append(names, c.Name)
	}
	if names == nil {
		return "run `login` first"
	}
	return "pass --context with " + strings.Join(names, " or ")
}

// FindBound returns the context of the nearest directory that is dir or contains it, or nil.
func (f *File) FindBound(dir string) *Context {
	for ; dir != ""; dir = findParent(dir) {
		for i, c := range f.Contexts {
			if slices.Contains(c.Directories, dir) {
				return &f.Contexts[i]
			}
		}
	}
	return nil
}

func findParent(dir string) string {
	if parent := filepath.Dir(dir); parent != dir {
		return parent
	}
	return ""
}

// FindDirectory returns the current directory as contexts name it, or "" if it is gone.
func FindDirectory() string {
	dir, _ := os.Getwd()
	if real, err := filepath.EvalSymlinks(dir); err == nil && dir != "" {
		return real
	}
	return dir
}

// ChooseName returns the first of some names that c can have. It may replace an earlier token of
// the same holder, or one that only dir uses. Another directory must not silently get other rights,
// or another cluster.
func (f *File) ChooseName(c Context, dir string, names ...string) string {
	for _, name := range names {
		old := f.Get(name)
		if old == nil || old.Holder == c.Holder && slices.Equal(old.Servers, c.Servers) ||
			slices.Equal(old.Directories, []string{dir}) {
			return name
		}
	}
	return names[len(names)-1]
}

// Bind saves c, in place of the context with its name, and makes it that of dir.
func (f *File) Bind(c Context, dir string) {
	for i := range f.Contexts {
		f.Contexts[i].Directories = slices.DeleteFunc(f.Contexts[i].Directories,
			func(other string) bool { return other == dir })
	}
	if old := f.Get(c.Name); old != nil {
		c.Directories = old.Directories
	}
	c.Directories = append(c.Directories, dir)
	f.Remove(c.Name)
	f.Contexts = append(f.Contexts, c)
}

// Remove removes the context with a name.
func (f *File) Remove(name string) {
	f.Contexts = slices.DeleteFunc(f.Contexts, func(c Context) bool { return c.Name == name })
}
