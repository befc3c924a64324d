package r2folder

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/stores/r2"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func createFolder(t *testing.T, dir string) *Folder {
	f, err := Create(dir)
	check(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

// saveKeys saves each key with itself as the content.
func saveKeys(t *testing.T, f *Folder, keys ...string) {
	t.Helper()
	for _, key := range keys {
		check(t, f.Save(Describe(r2.File{Key: key}), false, func(w io.Writer) error {
			_, err := io.WriteString(w, key)
			return err
		}))
	}
}

// expectKeys checks that the folder has one file for each key, and returns their names.
func expectKeys(t *testing.T, f *Folder, keys ...string) map[string]string {
	t.Helper()
	names := map[string]string{}
	for name, err := range f.Walk() {
		check(t, err)
		file, _, err := f.OpenFile(name)
		if errors.Is(err, ErrNotAFile) {
			continue
		}
		check(t, err)
		content, err := io.ReadAll(file)
		check(t, errors.Join(err, file.Close()))
		key, _, err := f.ReadKey(name)
		check(t, err)
		if string(content) != key || names[key] != "" {
			t.Errorf("%q has the key %q and the content of %q", name, key, content)
		}
		names[key] = name
	}
	want := slices.Compact(slices.Sorted(slices.Values(keys)))
	if got := slices.Sorted(maps.Keys(names)); !slices.Equal(got, want) {
		t.Errorf("got the keys %q, want %q", got, want)
	}
	return names
}

var awkwardKeys = []string{"", ".", "..", "../x", "/etc/x", "a", "a/../../x", "a/b", "a/./b",
	"a//b", "a/", "a.json/b", "A", "A/b", "nul\x00", "\x1b[2J", "line\n",
	`..\x`, `C:\x`, "CON", "aux.txt",
	"dot.", "é", "e\u0301", strings.Repeat("n", 255), hashName(strings.Repeat("n", 255)),
	strings.Repeat("n", 256), strings.Repeat("é", 512), strings.Repeat("d/", 100) + "f",
	MetadataDir, nameMetadata("a"), ".R2-Metadata/files/a.json", draftDir + "/x", EscapedDir,
	escapeKey("../x")}

func TestEveryKeyGetsAFileOfItsOwnWithinTheFolder(t *testing.T) {
	reversed := slices.Clone(awkwardKeys)
	slices.Reverse(reversed)
	for _, keys := range [][]string{awkwardKeys, reversed} {
		outer := t.TempDir()
		f := createFolder(t, filepath.Join(outer, "folder"))
		saveKeys(t, f, keys...)
		first := expectKeys(t, f, keys...)
		saveKeys(t, f, awkwardKeys...)
		if again := expectKeys(t, f, keys...); !maps.Equal(again, first) {
			t.Errorf("the names have changed from %q to %q", first, again)
		}
		if entries, _ := os.ReadDir(outer); len(entries) != 1 {
			t.Errorf("beside the folder are %v", entries)
		}
	}
}

func FuzzKeys(f *testing.F) {
	f.Add("a", "a/b", "../a")
	f.Fuzz(func(t *testing.T, a, b, c string) {
		keys := []string{a, b, c}
		for i, key := range keys {
			keys[i] = strings.ToValidUTF8(key[:min(len(key), 1000)], "?")
		}
		folder := createFolder(t, t.TempDir())
		saveKeys(t, folder, keys...)
		expectKeys(t, folder, keys...)
	})
}

func TestKeysNeverFollowLinks(t *testing.T) {
	outside, dir := t.TempDir(), t.TempDir()
	f := createFolder(t, dir)
	saveKeys(t, f, "real/x")
	for link, target := range map[string]string{"out": outside, "in": "real", "file": "real/x",
		"dangling": filepath.Join(outside, "new")} {
		if err := os.Symlink(target, filepath.Join(dir, link)); err != nil {
			t.Skipf("this system has no links: %v", err)
		}
	}
	keys := []string{"real/x", "out/x", "in/x", "file", "dangling"}
	saveKeys(t, f, keys...)
	check(t, os.Remove(filepath.Join(dir, "file"))) // it would be uploaded as a file
	expectKeys(t, f, keys...)
	if entries, _ := os.ReadDir(outside); len(entries) > 0 {
		t.Errorf("outside the folder are %v", entries)
	}
	dir = t.TempDir()
	check(t, os.Symlink(".", filepath.Join(dir, MetadataDir)))
	if _, err := Create(dir); err == nil {
		t.Error("the metadata may be written through a link")
	}
}

// Where case is ignored, the metadata of A is found under the name a too.
func TestKeyNeverReplacesTheFileOfAnother(t *testing.T) {
	f := createFolder(t, t.TempDir())
	saveKeys(t, f, "A")
	check(t, errors.Join(f.root.Rename("A", "a"),
		f.root.Rename(nameMetadata("A"), nameMetadata("a"))))
	saveKeys(t, f, "a")
	expectKeys(t, f, "A", "a")
}

func TestWindowsGetsOnlyNamesThatItKeeps(t *testing.T) {
	for _, key := range []string{`a\b`, "C:x", "x:stream", "d/CON", "nul.txt", "Com1 .x", "lpt²",
		"dot.", "space /x", "what?", "LONGFI~1.TXT", "R2-MET~1/x"} {
		if canBeName(key, "windows") || !canBeName(key, "linux") {
			t.Errorf("%q must be escaped on Windows, and only there", key)
		}
	}
	for _, key := range []string{"console.txt", "a b/c.d", ".well-known/x", "ü~"} {
		if !canBeName(key, "windows") {
			t.Errorf("%q is escaped", key)
		}
	}
	for _, key := range append(awkwardKeys, "a~1") {
		name := strings.TrimPrefix(escapeKey(key), EscapedDir+"/")
		if !canBeName(name, "windows") || !escapedName.MatchString(escapeKey(key)) {
			t.Errorf("%q is escaped as %q", key, name)
		}
	}
}

func TestOnlyAParentKeyIsEscaped(t *testing.T) {
	keys := []string{"a", "a-1", "a.txt", "a.txt/x", "a/b", "a/b0", "b", "b!", "c", "c!"}
	var all, parents []string
	for f := range MarkParents(func(yield func(r2.File, error) bool) {
		for _, key := range keys {
			yield(r2.File{Key: key}, nil)
		}
	}) {
		all = append(all, f.Key)
		if f.IsParent {
			parents = append(parents, f.Key)
		}
	}
	slices.Sort(all)
	if !slices.Equal(all, keys) ||
		!slices.Equal(parents, []string{"a.txt", "a"}) {
		t.Errorf("got %q, with the parents %q", all, parents)
	}
}

func TestFailedDownloadLeavesTheOldFile(t *testing.T) {
	dir := t.TempDir()
	f := createFolder(t, dir)
	saveKeys(t, f, "old")
	for _, key := range []string{"old", "new"} {
		for _, end := range []error{io.ErrUnexpectedEOF, nil} {
			m := Metadata{Key: key, Checksums: map[string]string{"md5": "of the whole"}}
			err := f.Save(m, false, func(w io.Writer) error {
				_, _ = io.WriteString(w, "half")
				expectKeys(t, f, "old") // as a kill would leave it
				return end
			})
			if err == nil {
				t.Errorf("half of %s was saved", key)
			}
		}
	}
	expectKeys(t, f, "old")
	check(t, f.root.WriteFile(draftDir+"/killed", nil, 0o666))
	if left, _ := fs.ReadDir(createFolder(t, dir).root.FS(), draftDir); len(left) > 0 {
		t.Errorf("the drafts %v are left", left)
	}
}

func TestUploadNeverGuessesAKey(t *testing.T) {
	f := createFolder(t, t.TempDir())
	saveKeys(t, f, "a", "a/b", "../x", "damaged")
	check(t, errors.Join(f.root.Remove("a"), f.root.Mkdir("a", 0o777),
		f.root.WriteFile("a/b", nil, 0o666), f.root.Remove(nameMetadata(escapeKey("../x"))),
		f.root.WriteFile(nameMetadata("damaged"), []byte("{"), 0o666)))
	for name, want := range map[string]string{"a/b": "has the same key",
		escapeKey("../x"): "its key is unknown", "damaged": "download the file again"} {
		if _, _, err := f.ReadKey(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", name, err, want)
		}
	}
	check(t, f.root.Remove("a/b"))
	saveKeys(t, f, "../x", "damaged")
	expectKeys(t, f, "a/b", "../x", "damaged")
}

func TestMetadataKeepsItsFormat(t *testing.T) {
	f := createFolder(t, t.TempDir())
	file := r2.File{Key: "d/a", Size: 3, ETag: "e-2", Uploaded: 1500, Expires: new(int64(7)),
		HTTP: map[string]string{"contentType": "a/b"}, Custom: [][2]string{{"z", "1"}, {"a", "2"}}}
	check(t, f.Save(Describe(file), false, func(io.Writer) error { return nil }))
	text, err := f.root.ReadFile(".r2-metadata/files/d/a.json")
	check(t, err)
	const want = `{"key":"d/a","size":3,"etag":"e-2","uploaded":"1970-01-01T00:00:01.5Z",` +
		`"httpMetadata":{"contentType":"a/b"},"cacheExpiry":7,"customMetadata":{"z":"1","a":"2"},` +
		`"storageClass":"Standard","md5":"d41d8cd98f00b204e9800998ecf8427e"}`
	if got := strings.Join(strings.Fields(string(text)), ""); got != want {
		t.Errorf("got %s", got)
	}
	_, m, err := f.ReadKey("d/a")
	check(t, err)
	if !m.HasSameLabels(Describe(file)) {
		t.Errorf("got %+v", m)
	}
}

func TestTypesDoNotDependOnTheMachine(t *testing.T) {
	types := map[string]string{"a/1.TS": "video/mp2t", "a.deb": "application/octet-stream"}
	for key, want := range types {
		if got := GuessType(key); got != want {
			t.Errorf("%s: got %s, want %s", key, got, want)
		}
	}
}

func TestASubfolderOfADownloadKeepsItsMetadata(t *testing.T) {
	dir := t.TempDir()
	saveKeys(t, createFolder(t, dir), "2026/may/a", "b")
	check(t, os.WriteFile(filepath.Join(dir, "2026", "may", "b"), nil, 0o600))
	t.Chdir(filepath.Join(dir, "2026"))

	for _, c := range []struct{ dir, name, described string }{
		{".", "may/a", "2026/may/a"},
		{"may", "a", "2026/may/a"},
		{"may", "b", ""},
		{dir, "b", "b"},
	} {
		f, err := Open(c.dir)
		check(t, err)
		key, m, err := f.ReadKey(c.name)
		check(t, errors.Join(err, f.Close()))

		described := ""
		if m != nil {
			described = m.Key
		}
		if key != c.name || described != c.described {
			t.Errorf("%+v: got the key %q, and the metadata of %q", c, key, described)
		}
	}
}
