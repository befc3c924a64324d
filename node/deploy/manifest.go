package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Limits of a version's assets.
const (
	MaxAssets      = 20_000
	MaxAsset       = 25 << 20
	MaxAssetsBytes = 256 << 20
)

// manifest is the file that describes a version, in JSON. Its hash names the version, so the same
// project is the same version. Files are named by their hashes.
type manifest struct {
	Code    string `json:"code"`
	Map     string `json:"map,omitempty"`
	Sources string `json:"sources,omitempty"` // Sources, in JSON
	// Engine is empty for QuickJS. V8 changes Code and Assets too: see v8Guard.
	Engine program.Engine `json:"engine,omitempty"`

	Vars      map[string]json.RawMessage `json:"vars,omitempty"`
	Required  []string                   `json:"required,omitempty"`
	Bindings  map[string]string          `json:"bindings,omitempty"`
	Missing   map[string]string          `json:"missing,omitempty"`
	Assets    *manifestAssets            `json:"assets,omitempty"`
	CPUMillis int64                      `json:"cpu_ms,omitempty"`
	External  []binding.Binding          `json:"external,omitempty"`
	Local     []binding.Binding          `json:"local,omitempty"`

	Date  string   `json:"compatibility_date,omitempty"`
	Flags []string `json:"compatibility_flags,omitempty"`
	marks

	Migrations []plan.Migration         `json:"migrations,omitempty"`
	Declared   map[string]plan.Declared `json:"declared,omitempty"`
}

type manifestAssets struct {
	Binding          string            `json:"binding,omitempty"`
	NotFoundHandling string            `json:"not_found_handling,omitempty"`
	HTMLHandling     string            `json:"html_handling,omitempty"`
	RunWorkerFirst   []string          `json:"run_worker_first,omitempty"`
	Files            map[string]string `json:"files"`

	Rules *program.AssetRules `json:"rules,omitempty"`
}

// files returns all that the manifest names.
func (m *manifest) files() []string {
	all := []string{m.Code, m.Map, m.Sources}
	if m.Assets != nil {
		all = slices.AppendSeq(all, maps.Values(m.Assets.Files))
	}
	return all
}

func (a *asker) manifest(ctx context.Context, hash string) (*manifest, error) {
	b, err := a.file(ctx, hash)
	if err != nil {
		return nil, err
	}
	m := new(manifest)
	if err := json.Unmarshal(b, m); err != nil {
		return nil, fmt.Errorf("cannot read version %s: %w", plan.VersionOf(hash), err)
	}
	return m, nil
}

// packed is an Upload as files.
type packed struct {
	manifest string
	files    map[string][]byte // by hash
	stored   map[string]string // a path for each hash of Assets.Stored
	warnings []string
}

func (p *packed) add(content []byte) string {
	hash := hashOf(content)
	p.files[hash] = content
	return hash
}

// addOptional leaves out a file that is too large.
func (p *packed) addOptional(content []byte, what, effect string) string {
	if len(content) > MaxFile {
		p.warnings = append(p.warnings, fmt.Sprintf("%s over %d MiB, so %s", what, MaxFile>>20,
			effect))
	} else if len(content) > 0 {
		return p.add(content)
	}
	return ""
}

// Check holds u against the limits. It needs no cluster.
func (u *Upload) Check() error {
	if err := u.checkEngine(); err != nil {
		return err
	}
	if len(u.encodeCode()) > MaxFile {
		return fmt.Errorf("its bundle has %d bytes, and at most %d MiB are allowed; serve large "+
			"files as assets", len(u.Code), MaxFile>>20)
	}
	if n := u.varBytes(); n > plan.MaxVariables {
		return fmt.Errorf("its variables have %d bytes, and at most %d KiB are allowed", n,
			plan.MaxVariables>>10)
	}
	if u.Assets == nil {
		return nil
	}
	total, sizes := 0, u.Assets.mapSizes()
	for _, path := range slices.Sorted(maps.Keys(sizes)) {
		n := sizes[path]
		total += n
		if n > MaxAsset {
			return fmt.Errorf("the asset %s has %d bytes, and at most %d MiB are allowed; list "+
				"it in .assetsignore", path, n, MaxAsset>>20)
		}
	}
	if n := len(sizes); n > MaxAssets || total > MaxAssetsBytes {
		return fmt.Errorf("it has %d assets with %d bytes, and at most %d with %d MiB are "+
			"allowed; list some in .assetsignore", n, total, MaxAssets, MaxAssetsBytes>>20)
	}
	return nil
}

func (u *Upload) varBytes() (n int) {
	for name, v := range u.Vars {
		n += len(name) + len(v)
	}
	for _, b := range slices.Concat(u.External, u.Local) {
		n += len(b.Props)
	}
	return n
}

func (u *Upload) pack() (*packed, error) {
	if err := u.Check(); err != nil {
		return nil, err
	}
	p := &packed{files: map[string][]byte{}}
	if u.reopened != nil {
		return p, p.addReopened(u)
	}
	m := manifest{Code: p.add(u.encodeCode()), Vars: u.Vars, Required: u.Required,
		Missing: u.Missing, Local: u.Local, CPUMillis: u.CPU.Milliseconds(),
		Migrations: u.Migrations, Bindings: u.Bindings,
		Declared: u.Declared, Date: u.Compat.Date, Flags: u.Compat.Flags, External: u.External}
	m.marks = allMarks
	m.Map = p.addOptional(u.Map, "the source map has", "stacks show the bundle's lines")
	if u.Sources != nil {
		b, err := json.Marshal(u.Sources)
		if err != nil {
			return nil, err
		}
		m.Sources = p.addOptional(b, "the sources have", "the console cannot edit this version")
	}
	if a := u.Assets; a != nil {
		m.Assets = &manifestAssets{a.Binding, a.NotFoundHandling, a.HTMLHandling, a.RunWorkerFirst,
			map[string]string{}, a.Rules}
		p.addStored(m.Assets, a.Stored)
		for path, content := range a.Files {
			m.Assets.Files[path] = p.add(content)
		}
	}
	p.addEngine(&m, u)
	b, err := json.Marshal(&m)
	if err != nil {
		return nil, err
	}
	if len(b) > MaxFile {
		return nil, errors.New("the list of its assets is too long; give them shorter paths")
	}
	p.manifest = p.add(b)
	return p, nil
}

// code fetches the part of a Program that is the same under all tables.
func (a *asker) code(ctx context.Context, hash string) (*program.Program, error) {
	m, err := a.manifest(ctx, hash)
	if err != nil {
		return nil, err
	}
	assets, wasm := m.splitAssets()
	p := &program.Program{Vars: m.Vars, Missing: m.listMissing(), Local: m.Local,
		Assets: (*program.Assets)(assets), Engine: m.Engine,
		CPU: time.Duration(m.CPUMillis) * time.Millisecond, Compat: m.settings(),
		External: m.External}
	if p.Code, err = a.file(ctx, m.Code); err == nil && m.Map != "" {
		p.Map, err = a.file(ctx, m.Map)
	}
	p.Code = m.decodeCode(p.Code)
	if err == nil {
		p.Wasm, err = a.fetchFiles(ctx, wasm)
	}
	return p, err
}

// fetchFiles returns the contents of files by the same names as their hashes, or nil for none.
func (a *asker) fetchFiles(ctx context.Context,
	hashes map[string]string) (files map[string][]byte, err error) {
	for name, hash := range hashes {
		if files == nil {
			files = map[string][]byte{}
		}
		if files[name], err = a.file(ctx, hash); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// Download returns what was uploaded as a version that List names, without its Exports.
func Download(ctx context.Context, s Sender, worker string, v *plan.Version) (*Upload, error) {
	a := &asker{sender: s}
	u, err := DownloadCode(ctx, s, worker, v)
	if err != nil || u.Assets == nil {
		return u, err
	}
	for path, f := range u.Assets.Stored {
		if u.Assets.Files[path], err = a.file(ctx, f.Hash); err != nil {
			return nil, err
		}
	}
	u.Assets.Stored = nil
	return u, nil
}

// DownloadCode is Download, but only names the assets, in Assets.Stored. Their sizes are 0.
func DownloadCode(ctx context.Context, s Sender, worker string, v *plan.Version) (*Upload, error) {
	a := &asker{sender: s}
	m, err := a.manifest(ctx, v.Manifest)
	if err != nil {
		return nil, err
	}
	get := func(hash string) (content []byte) {
		if err == nil && hash != "" {
			content, err = a.file(ctx, hash)
		}
		return content
	}
	u := &Upload{Worker: worker, Code: m.decodeCode(get(m.Code)), Map: get(m.Map), Vars: m.Vars,
		Required: m.Required, Bindings: m.Bindings, Missing: m.listMissing(), Local: m.Local,
		Migrations: m.Migrations, Engine: cmp.Or(m.Engine, program.QuickJS),
		Declared: m.Declared, CPU: time.Duration(m.CPUMillis) * time.Millisecond,
		Compat: m.settings(), External: m.External, ExportNames: v.Exports}
	if b := get(m.Sources); b != nil {
		err = json.Unmarshal(b, &u.Sources)
	}
	assets, wasm := m.splitAssets()
	if err == nil {
		u.Wasm, err = a.fetchFiles(ctx, wasm)
	}
	if a := assets; a != nil {
		u.Assets = &Assets{a.Binding, a.NotFoundHandling, a.HTMLHandling, a.RunWorkerFirst,
			map[string][]byte{}, a.Rules, map[string]StoredFile{}}
		for path, hash := range a.Files {
			u.Assets.Stored[path] = StoredFile{Hash: hash}
		}
	}
	if err != nil {
		return nil, err
	}
	return u, nil
}
