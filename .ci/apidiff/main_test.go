package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// checkout writes a module with all packages that are compared; files replaces or adds some.
func checkout(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("go.mod", "module "+strings.TrimSuffix(module, "/")+"\n\ngo 1.26.0\n")
	for _, p := range public {
		write(p+"/a.go", "package "+filepath.Base(p)+"\n")
	}
	for name, text := range files {
		write(name, text)
	}
	return dir
}

func TestCompare(t *testing.T) {
	const user = `package node
import "github.com/ringfence/ringfence/store"
type Config struct { Token store.Token; Write *store.Write; Data string }
func Open(c Config, w []store.Write) (store.Token, error) { return 0, nil }
`
	was := checkout(t, map[string]string{
		"node/a.go": user,
		"store/a.go": `package store
type Token uint64
type Write struct { Key string; Under Token }
func (Write) Size() int { return 0 }
type Engine struct { Path string }
`})
	// The kept types stand for the old checkout.
	kept := filepath.Join(t.TempDir(), "api")
	if got, err := compare(was, was, kept, true); err != nil || len(got) > 0 {
		t.Fatalf("a checkout differs from itself: %q, %v", got, err)
	}
	if err := os.RemoveAll(was); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name  string
		files map[string]string
		want  string // all changes, with " | " between them
	}{
		{"types moved, others gone", map[string]string{
			"node/a.go": user,
			"store/a.go": `package store
import "github.com/ringfence/ringfence/store/shard"
type (Token = shard.Token; Write = shard.Write)
`,
			"store/shard/a.go": `package shard
type Token uint64
type Write struct { Key string; Under Token; Value string }
func (Write) Size() int { return 0 }
type Engine int
`}, ""},
		{"a type changed where it is now", map[string]string{
			"node/a.go": user,
			"store/a.go": `package store
import "github.com/ringfence/ringfence/store/shard"
type Token uint64
type Write = shard.Write
`,
			"store/shard/a.go": `package shard
type Write struct { Key int }
`}, "store: Write.Key: changed from string to int | store: Write.Size: removed | store: Write.Under: removed"},
		{"names removed and changed", map[string]string{
			"node/a.go": `package node
import "github.com/ringfence/ringfence/store"
type Config struct { Token store.Token; Write *store.Write }
func Open(c Config, w store.Write) (store.Token, error) { return 0, nil }
`,
			"store/a.go": `package store
type Token uint64
type Write struct { Key string; Under Token }
func (Write) Size() int { return 0 }
`}, "node: Config.Data: removed | node: Open: changed from func(Config, []" + module + "store.Write) (" + module + "store.Token, error)" +
			" to func(Config, " + module + "store.Write) (" + module + "store.Token, error)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := compare(was, checkout(t, c.files), kept, false)
			if err != nil {
				t.Fatal(err)
			}
			if s := strings.Join(got, " | "); s != c.want {
				t.Errorf("changes:\n%s\nwant:\n%s", strings.Join(got, "\n"),
					strings.ReplaceAll(c.want, " | ", "\n"))
			}
		})
	}
}

// TestWhichPackagesCount removes a name from a public package, from an inner one and from an
// internal one, removes a whole package, and changes two constants.
func TestWhichPackagesCount(t *testing.T) {
	was := checkout(t, map[string]string{
		"actor/sqlite/a.go":   "package sqlite\nconst Max = 1\nfunc Open() {}\n",
		"node/a.go":           "package node\nconst Version = \"1\"\n",
		"node/admin/a.go":     "package admin\nfunc New() {}\n",
		"node/peers/a.go":     "package peers\nfunc New() {}\n",
		"cmd/internal/x/a.go": "package x\nfunc New() {}\n",
	})
	is := checkout(t, map[string]string{
		"actor/sqlite/a.go": "package sqlite\nconst Max = 2\n",
		"node/a.go":         "package node\nconst Version = \"2\"\n",
		"node/admin/a.go":   "package admin\n",
	})
	const inPublic = "actor/sqlite: Max: value changed from 1 to 2 | actor/sqlite: Open: removed"
	for all, want := range map[bool]string{
		false: inPublic,
		true:  inPublic + " | node/admin: New: removed | node/peers: the package is gone",
	} {
		got, err := compare(was, is, "", all)
		if s := strings.Join(got, " | "); err != nil || s != want {
			t.Errorf("all=%v: %s, %v; want %s", all, s, err, want)
		}
	}
}

// A type of an internal package counts if an alias exposes it, even if it has just moved there.
func TestExposedInternalTypesCount(t *testing.T) {
	const alias = "package host\nimport \"" + module + "actor/internal/x\"\ntype Row = x.Row\n"
	exposing := func(types string) string {
		return checkout(t, map[string]string{"actor/host/a.go": alias,
			"actor/internal/x/a.go": "package x\n" + types})
	}
	declared := checkout(t, map[string]string{
		"actor/host/a.go": "package host\ntype Row struct{ Key string }\n"})
	whole := exposing("type Row struct{ Key string }\ntype Hidden int\n")
	emptied := exposing("type Row struct{}\n")
	for _, c := range []struct{ name, was, is, want string }{
		{"moved", declared, whole, ""},
		{"moved and changed", declared, emptied, "actor/host: Row.Key: removed"},
		{"changed", whole, emptied, "actor/internal/x: Row.Key: removed"},
	} {
		got, err := compare(c.was, c.is, filepath.Join(t.TempDir(), "api"), true)
		if s := strings.Join(got, " | "); err != nil || s != c.want {
			t.Errorf("%s: %q, %v; want %q", c.name, s, err, c.want)
		}
	}
}
