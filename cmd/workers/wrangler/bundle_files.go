package wrangler

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/deploy"
)

// On Cloudflare, node:fs finds the modules of a Worker in /bundle. Here the code is one module. So
// a bundle that uses node:fs gets a shim with the modules of text and data, for node-fs-tree.js.
const filesShim = shimPrefix + "files/bundle"

// maxBundleFiles bounds those files, since each isolate has them in its heap.
const maxBundleFiles = 8 << 20

// moduleSearch has the keys find_additional_modules and base_dir.
type moduleSearch struct {
	isOn bool
	dir  string // empty: that of main
}

func (p *Project) readModuleSearch(keys *value) {
	p.search.isOn = p.code.noBundle
	if v := keys.get("find_additional_modules"); v != nil {
		p.search.isOn = v.is == true
	}
	if dir := keys.get("base_dir").text(); dir != "" {
		p.search.dir = from(p.dir, dir)
	}
}

func (out *output) usesFiles() bool {
	return out.imports("node:fs") || out.imports("node:fs/promises")
}

func isData(loader string) bool { return loader == "text" || loader == "data" }

// A fileList gathers the files of filesShim.
type fileList struct {
	files    [][2]string // the path, and the content in base64
	size     int64
	warnings []string
}

// reserve reports whether there is room for a file.
func (l *fileList) reserve(name string, size int64) bool {
	if l.size+size <= maxBundleFiles {
		l.size += size
		return true
	}

	if len(l.warnings) < maxShown {
		l.warnings = append(l.warnings, fmt.Sprintf("node:fs will not find /bundle/%s, because "+
			"that directory holds at most %d MiB; import the file instead", name, maxBundleFiles>>20))
	}
	return false
}

func (l *fileList) add(name string, content []byte) {
	l.files = append(l.files, [2]string{name, base64.StdEncoding.EncodeToString(content)})
}

// store makes filesShim one of some inputs, and returns its name. It returns "" without files.
func (l *fileList) store(inputs map[string]deploy.Input) string {
	if len(l.files) == 0 {
		return ""
	}

	list, _ := json.Marshal(l.files) // strings cannot fail
	inputs[filesShim] = deploy.Input{Loader: "js",
		Content: fmt.Appendf(nil, `globalThis[Symbol.for("ringfence.files")] = %s`, list)}
	return filesShim
}

// addFiles searches for modules as Wrangler does, and returns the shim that has them, or "".
func (b *bundler) addFiles(entry string) (string, error) {
	dir := b.p.search.dir
	if dir == "" {
		dir = filepath.Dir(entry)
	}

	var l fileList
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name() == "node_modules" ||
			strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case !d.Type().IsRegular() || !isData(b.c.loaderOf(name)):
			return nil
		}

		info, err := d.Info()
		if err != nil || !l.reserve(name, info.Size()) {
			return err
		}
		file := filepath.Join(dir, name)
		content, err := os.ReadFile(file)
		l.add(name, content)
		b.p.Files = append(b.p.Files, file)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("cannot search %s for modules: %w", shown(dir), err)
	}

	b.p.Warnings = append(b.p.Warnings, l.warnings...)
	return l.store(b.inputs), nil
}

// addFiles does the same for an upload, and also returns warnings.
func (b *formBundler) addFiles() (string, []string) {
	var l fileList
	for _, name := range slices.Sorted(maps.Keys(b.inputs)) {
		in := b.inputs[name]
		if (isData(in.Loader) || in.Loader == "json") && l.reserve(name, int64(len(in.Content))) {
			l.add(name, in.Content)
		}
	}
	return l.store(b.inputs), l.warnings
}
