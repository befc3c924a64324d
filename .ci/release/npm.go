package main

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// fields are those of a package.json.
type fields map[string]any

// These have npm's names for Go's.
var (
	npmOS  = map[string]string{"darwin": "darwin", "linux": "linux", "windows": "win32"}
	npmCPU = map[string]string{"amd64": "x64", "arm64": "arm64"}
)

// writeNPMPackages packs each binary, the command and the client. The command has the binaries as
// optional dependencies, of which npm installs the one for its platform. That needs no install
// script, which many users disable.
func (r release) writeNPMPackages(binaries []artifact) error {
	optional := fields{}
	for _, binary := range binaries {
		platform := npmOS[binary.Goos] + "-" + npmCPU[binary.Goarch]
		optional["@ringfence/"+platform] = r.version
		if err := r.packFiles(fields{
			"name":        "@ringfence/" + platform,
			"description": "The " + platform + " binary of the package ringfence",
			"os":          []string{npmOS[binary.Goos]},
			"cpu":         []string{npmCPU[binary.Goarch]},
		}, filepath.Join(root, binary.Path), r.notices); err != nil {
			return err
		}
	}
	command := []string{"npm/command/ringfence", "npm/command/launch.cjs", "npm/command/README.md"}
	if err := r.packFiles(fields{
		"name":                 "ringfence",
		"description":          "Self-hosted Durable Objects: one binary, replicated with Raft",
		"bin":                  fields{"ringfence": "ringfence"},
		"os":                   slices.Sorted(maps.Values(npmOS)),
		"optionalDependencies": optional,
	}, append(command, manual)...); err != nil {
		return err
	}
	const client = root + "/transport/web/ringfence"
	return r.packFiles(fields{
		"name":        "@ringfence/client",
		"description": "Calls the objects of a Ringfence cluster from browsers and Node.js",
		"type":        "module",
		"exports":     "./ringfence.js",
		"types":       "./ringfence.d.ts",
		"engines":     fields{"node": ">=20"},
	}, client+".js", client+".d.ts", "npm/client/README.md")
}

// packFiles writes a package of the given files and the licence into dist/.
func (r release) packFiles(own fields, files ...string) error {
	dir, err := os.MkdirTemp("", "ringfence-npm-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	all := fields{"version": r.version, "license": "Apache-2.0", "homepage": repository,
		"repository": fields{"type": "git", "url": "git+" + repository + ".git"}}
	maps.Copy(all, own)
	manifest, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		return err
	}
	if err := writeWithMode(filepath.Join(dir, "package.json"), manifest, 0o644); err != nil {
		return err
	}
	for _, file := range append(files, root+"/LICENSE") {
		data, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		name, mode := filepath.Base(file), os.FileMode(0o644)
		if name == "ringfence" || name == "ringfence.exe" {
			mode = 0o755
		}
		if err := writeWithMode(filepath.Join(dir, name), data, mode); err != nil {
			return err
		}
	}
	// npm would keep a copy of each tarball in the user's cache. It never packs node_modules.
	_, err = readOutput(dist, nil, "npm", "pack", dir, "--offline", "--no-update-notifier",
		"--loglevel=error", "--cache", filepath.Join(dir, "node_modules"))
	return err
}

// writeWithMode ignores the umask, which would otherwise end up in the package.
func writeWithMode(path string, data []byte, mode os.FileMode) error {
	if err := os.WriteFile(path, data, mode); err != nil {
		return err
	}
	return os.Chmod(path, mode)
}
