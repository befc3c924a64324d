package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// MPL-2.0 requires that a binary's recipients are told where to get the source.
const noticesIntro = `The ringfence binary contains the following software, unmodified.
"go mod download MODULE@VERSION" fetches the source code of each module.

The container image also contains Mozilla's root certificates, under MPL-2.0. Their source is the
module golang.org/x/crypto/x509roots/fallback.
`

var noticeName = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)`)

// otherNotices has, by module, the licences that noticeName does not find.
var otherNotices = map[string][]string{"golang.org/x/image": {"font/gofont/ttfs/README"}}

type module struct {
	Path, Version, Dir string
	Main               bool
}

// writeNotices writes the licence texts of Go and of each module that a target links.
func writeNotices(w io.Writer, targets []string) error {
	linked, err := listLinkedPackages(targets)
	if err != nil {
		return err
	}
	goLicence, err := findGoLicence()
	if err != nil {
		return err
	}
	paths := map[string]string{"Go: LICENSE": goLicence, // by heading
		"Unicode CLDR: LICENSE": filepath.Join(root, "actor/workers/js/internal/intl/LICENSE")}
	for m, packages := range linked {
		names, err := findNotices(m, packages)
		if err != nil {
			return err
		}
		for _, name := range names {
			paths[m.Path+"@"+m.Version+": "+name] = filepath.Join(m.Dir, name)
		}
	}
	all, rule := []byte(noticesIntro), strings.Repeat("=", 80)
	for _, heading := range slices.Sorted(maps.Keys(paths)) {
		text, err := os.ReadFile(paths[heading])
		if err != nil {
			return err
		}
		all = fmt.Appendf(all, "\n%s\n%s\n%s\n\n%s\n", rule, heading, rule, text)
	}
	_, err = w.Write(all)
	return err
}

// listLinkedPackages returns the directories of the linked packages of each dependency.
func listLinkedPackages(targets []string) (map[module][]string, error) {
	linked := map[module][]string{}
	for _, target := range targets {
		goos, goarch, _ := strings.Cut(target, "_")
		out, err := readOutput(root, []string{"CGO_ENABLED=0", "GOOS=" + goos, "GOARCH=" + goarch},
			"go", "list", "-deps", "-json=Dir,Module", "./cmd/ringfence")
		if err != nil {
			return nil, err
		}
		for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
			var p struct {
				Dir    string
				Module *module
			}
			if err := d.Decode(&p); err != nil {
				return nil, err
			}
			if p.Module != nil && !p.Module.Main {
				linked[*p.Module] = append(linked[*p.Module], p.Dir)
			}
		}
	}
	return linked, nil
}

// findNotices returns a module's licence files, relative to its root. It searches from each linked
// package upwards, because code that a module has copied keeps its licence in its own directory.
func findNotices(m module, packages []string) ([]string, error) {
	names := slices.Clone(otherNotices[m.Path])
	for _, dir := range packages {
		for ; strings.HasPrefix(dir, m.Dir); dir = filepath.Dir(dir) {
			entries, err := os.ReadDir(dir)
			if err != nil {
				return nil, err
			}
			for _, e := range entries {
				name := e.Name()
				if !e.IsDir() && noticeName.MatchString(name) && filepath.Ext(name) != ".go" {
					names = append(names, strings.TrimPrefix(filepath.Join(dir, name), m.Dir+"/"))
				}
			}
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("cannot find the licence of %s; add it to otherNotices", m.Path)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// findGoLicence returns the licence of the runtime and the standard library. Debian and Homebrew
// move it out of GOROOT, so it comes from golang.org/x/sys, which has the same text.
func findGoLicence() (string, error) {
	dir, err := readOutput(root, nil, "go", "list", "-m", "-f", "{{.Dir}}", "golang.org/x/sys")
	return filepath.Join(strings.TrimSpace(string(dir)), "LICENSE"), err
}
