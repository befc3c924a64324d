package wrangler

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/node/deploy"
)

// A deployment checks these limits too. Here they keep a wrong directory from filling the memory.
const (
	maxAssets     = deploy.MaxAssets
	maxAssetSize  = deploy.MaxAsset
	maxAssetsSize = deploy.MaxAssetsBytes
)

const ignoreFile = ".assetsignore"

// privateFiles precede the lines of ignoreFile. They lie in a project's own directory, which small
// sites name as their assets.
const privateFiles = ".git\n.env\n.env.*\n.envrc\n.npmrc\n.wrangler/\nca.key\ntls.key"

// privateStarts begin a backup's key, a token and an export, whose names the user chooses.
var privateStarts = regexp.MustCompile(`\A(rfkey1-|rf1_|\{"export":"begin")`)

// assetReader reads the directory of assets.
type assetReader struct {
	p      *Project
	root   string
	ignore ignoreList
	files  map[string][]byte
	size   int64
	dirs   int

	hasList bool // the project has said what to ignore
}

// readAssetFiles returns the assets by their paths from "/" on.
func (p *Project) readAssetFiles() (map[string][]byte, error) {
	v := p.assets.get("directory")
	if v.text() == "" {
		return nil, fmt.Errorf("%s: assets has no directory; run the project's build, "+
			"or set assets.directory", p.assets.place())
	}
	dir := from(p.dir, v.text())
	p.Trees = append(p.Trees, dir)
	root, err := filepath.EvalSymlinks(dir)
	if err != nil || isFile(root) {
		return nil, fmt.Errorf("%s: there is no directory %s for the assets; "+
			"run the project's build", v.place(), shown(dir))
	}
	p.Trees = append(p.Trees, root)
	r := assetReader{p: p, root: root, files: map[string][]byte{}, ignore: parseIgnore(privateFiles),
		hasList: p.pages != nil}
	if file := filepath.Join(root, ignoreFile); p.looksFor(file) {
		text, err := readText(file)
		if err != nil {
			return nil, err
		}
		r.ignore, r.hasList = append(r.ignore, parseIgnore(string(text))...), true
	}
	if p.pages != nil {
		r.ignore = append(r.ignore, parseIgnore(pagesIgnored)...)
	}
	if err := r.readDir([]string{root}, ""); err != nil {
		return nil, fmt.Errorf("cannot read the assets in %s: %w", shown(dir), err)
	}
	return r.files, nil
}

// readDir reads the last directory of way, which has the real paths of those that led to it.
func (r *assetReader) readDir(way []string, path string) error {
	if r.dirs++; r.dirs > 10*maxAssets { // links can multiply directories
		return fmt.Errorf("they have more than %d directories", 10*maxAssets)
	}
	dir := way[len(way)-1]
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		file, path := filepath.Join(dir, e.Name()), path+"/"+e.Name()
		info, err := os.Stat(file)
		if err != nil && e.Type() != fs.ModeSymlink && !os.IsNotExist(err) {
			return err
		}
		// What cannot be found has just gone, or is a link to nothing, such as an editor's lock.
		if err != nil || r.leavesOut(path, file, info.IsDir()) {
			continue
		}
		if e.Type() == fs.ModeSymlink {
			if file, err = filepath.EvalSymlinks(file); err != nil {
				return err
			}
			if rel, err := filepath.Rel(r.root, file); err != nil || !filepath.IsLocal(rel) {
				return fmt.Errorf("the link %s leads out of the directory; "+
					"copy the file, or list it in %s", path[1:], ignoreFile)
			}
		}
		switch {
		case path == "/_worker.js" && !r.hasList:
			return fmt.Errorf("_worker.js would be public, but may be the server's code; "+
				"list it in %s, or make that file empty to serve it", ignoreFile)
		case info.IsDir() && !slices.Contains(way, file):
			err = r.readDir(append(way, file), path)
		case system.IsFile(info.Mode()):
			err = r.readFile(file, path, info.Size())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *assetReader) leavesOut(path, file string, isDir bool) bool {
	if path == "/_headers" || path == "/_redirects" {
		return true
	}
	return path == "/"+ignoreFile || r.ignore.matches(path[1:], isDir) ||
		strings.HasPrefix(filepath.Base(path), ".dev.vars") ||
		isDir && (r.p.isData(file) || isNodeData(file))
}

// isNodeData reports whether a node keeps its data in dir.
func isNodeData(dir string) bool {
	format, _ := os.ReadFile(filepath.Join(dir, "FORMAT"))
	return bytes.HasPrefix(format, []byte("ringfence-data "))
}

func (r *assetReader) readFile(file, path string, size int64) error {
	const remedy = "; list what is not needed in " + ignoreFile
	switch r.size += size; {
	case size > maxAssetSize:
		return fmt.Errorf("%s has more than %d MiB"+remedy, path[1:], maxAssetSize>>20)
	case r.size > maxAssetsSize:
		return fmt.Errorf("they have more than %d MiB together"+remedy, maxAssetsSize>>20)
	case len(r.files) == maxAssets:
		return fmt.Errorf("they are more than %d files"+remedy, maxAssets)
	}
	b, err := os.ReadFile(file)
	if !privateStarts.Match(b) {
		r.files[path] = b
	}
	return err
}

// ignoreList has the lines of a file in the format of .gitignore. As in Wrangler, the case of
// letters does not count.
type ignoreList []ignoreLine

type ignoreLine struct {
	glob           string
	keeps, onlyDir bool
}

func parseIgnore(text string) ignoreList {
	var all ignoreList
	for line := range strings.Lines(strings.ToLower(text)) {
		if line = strings.TrimRight(line, " \t\r\n"); line == "" || line[0] == '#' {
			continue
		}
		if strings.HasSuffix(line, `\`) { // it has protected a space
			line += " "
		}
		var l ignoreLine
		line, l.keeps = strings.CutPrefix(line, "!")
		line, l.onlyDir = strings.CutSuffix(line, "/")
		if !strings.Contains(line, "/") {
			line = "**/" + line
		}
		if strings.HasSuffix(line, "/**") { // not the directory itself
			line += "/*"
		}
		l.glob = strings.NewReplacer("{", `\{`, "}", `\}`).Replace(strings.TrimPrefix(line, "/"))
		all = append(all, l)
	}
	return all
}

func (all ignoreList) matches(path string, isDir bool) bool {
	path = strings.ToLower(path)
	for _, l := range slices.Backward(all) {
		if ok, _ := doublestar.Match(l.glob, path); ok && (isDir || !l.onlyDir) {
			return !l.keeps
		}
	}
	return false
}
