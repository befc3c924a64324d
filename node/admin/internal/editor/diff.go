package editor

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Diff shows how a deployment would change the project's own files.
type Diff struct {
	// From is the stable version, or the draft's own if the stable one has no sources.
	From  string     `json:"from"`
	Split plan.Split `json:"split"` // at the time of the comparison
	Files []FileDiff `json:"files"`
}

// FileDiff is the change of one file.
type FileDiff struct {
	Name  string `json:"name"`
	State string `json:"state"` // new, changed or removed
	// Hunks is a unified diff without its header. It is empty if the file is binary or too large, or
	// if only its line endings differ.
	Hunks string `json:"hunks"`
}

// Diff compares a draft with the stable version, whose traffic it would get. A comparison with the
// draft's own version would hide that deploying an older one undoes later changes.
func (e *Editor) Diff(ctx context.Context, d *Draft) (*Diff, error) {
	w, s, err := e.sources(ctx, d)
	if err != nil {
		return nil, err
	}
	changed, err := contents(s, d.Changes)
	if err != nil {
		return nil, err
	}
	from, before := d.Version, s
	if v := w.Version(w.Split.Stable); v != nil && v.ID != d.Version {
		stable, err := deploy.DownloadSources(ctx, e.cluster, v)
		if err != nil {
			return nil, err
		}
		if stable != nil {
			from, before = v.ID, stable
		}
	}
	return &Diff{from, w.Split, diffFiles(ownFiles(before, nil), ownFiles(s, changed))}, nil
}

// ownFiles returns the project's own files of s, with changes.
func ownFiles(s *deploy.Sources, changed map[string][]byte) map[string]deploy.Input {
	files := map[string]deploy.Input{}
	maps.Copy(files, s.Inputs)
	for name, now := range changed {
		files[name] = deploy.Input{Own: now != nil, Content: now}
	}
	maps.DeleteFunc(files, func(_ string, in deploy.Input) bool { return !in.Own })
	return files
}

func diffFiles(before, after map[string]deploy.Input) []FileDiff {
	all := maps.Clone(before)
	maps.Copy(all, after)
	diffs := []FileDiff{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		old, existed := before[name]
		now, exists := after[name]
		d := FileDiff{Name: name, State: "changed"}
		switch {
		case !existed:
			d.State = "new"
		case !exists:
			d.State = "removed"
		case bytes.Equal(old.Content, now.Content):
			continue
		}
		if isText(old) && isText(now) {
			text := udiff.Unified("a", "b", plain(string(old.Content)), plain(string(now.Content)))
			d.Hunks = strings.TrimPrefix(text, "--- a\n+++ b\n")
		}
		diffs = append(diffs, d)
	}
	return diffs
}
