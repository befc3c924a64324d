package scaffold

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The files of the test kit.
const (
	kitFile    = "test/worker.js"
	vitestFile = "test/cloudflare-test.js"
)

// kitDigests identifies each version of the kit's files. Any other text has a user's edits, and is
// never overwritten.
var kitDigests = []string{
	"6208d70638f9c1e0",                     // 0.3.0
	"73ef0c6e896421ad", "6a0adefdbe509af7", // 0.4.0 and 0.5.0
	"62e177a51a8b575d", "888516433226f76f", // 0.6.0
	"e164cfd64af6a279", // 0.7.0
}

// digest ignores the line endings, which Git may have converted.
func digest(text []byte) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(bytes.ReplaceAll(text, []byte("\r"), nil)))
}

var errEdited = errors.New("it has your edits")

// WriteKit adds the test kit to the Workers project in dir, or updates it. It returns the files
// that it has written, and the edited ones that it has kept. The new version of each kept file is
// at its [NewName].
func WriteKit(dir string) (files, kept []string, _ error) {
	if configs, _ := fs.Glob(os.DirFS(dir), "wrangler.*"); len(configs) == 0 {
		return nil, nil, errors.New("it has no Wrangler file; name a Workers project's directory")
	}

	files, kept = []string{}, []string{}
	for _, name := range kitFiles(dir) {
		text, err := templates.ReadFile("templates/worker/" + name + ".tmpl")
		if err != nil {
			return nil, nil, err
		}

		err = replaceUnedited(filepath.Join(dir, name), text)
		if errors.Is(err, errEdited) {
			kept = append(kept, name)
			name = NewName(name)
			err = replaceUnedited(filepath.Join(dir, name), text)
		}
		if err != nil {
			return nil, nil, err
		}
		files = append(files, name)
	}
	return files, kept, nil
}

// NewName returns the name under which WriteKit writes the new version of an edited file.
func NewName(name string) string { return strings.TrimSuffix(name, ".js") + ".new.js" }

// kitFiles leaves out the file for Vitest if a project without Vitest has deleted it. A plain
// `node --test` runs every file in test, and would fail at that one.
func kitFiles(dir string) []string {
	_, errKit := os.Stat(filepath.Join(dir, kitFile))
	_, errVitest := os.Stat(filepath.Join(dir, vitestFile))
	manifest, _ := os.ReadFile(filepath.Join(dir, "package.json")) // it need not exist
	if errKit == nil && errVitest != nil && !bytes.Contains(manifest, []byte("vitest")) {
		return []string{kitFile}
	}
	return []string{kitFile, vitestFile}
}

func replaceUnedited(path string, text []byte) error {
	switch old, err := os.ReadFile(path); {
	case errors.Is(err, fs.ErrNotExist):
		return createFile(path, string(text))
	case err != nil:
		return err
	case !slices.Contains(kitDigests, digest(old)):
		return fmt.Errorf("cannot replace %s: %w; rename it", filepath.Base(path), errEdited)
	}
	return os.WriteFile(path, text, 0o644)
}
