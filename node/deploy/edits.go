package deploy

import (
	"bytes"
	"context"
	"slices"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// ListLostEdits returns the files that the console's editor has changed in the running versions of
// w, and that u does not have with those changes. w may be nil.
func ListLostEdits(ctx context.Context, s Sender, w *plan.Worker, u *Upload) ([]string, error) {
	if w == nil {
		return nil, nil
	}
	var lost []string
	for _, v := range w.Running() {
		running, err := DownloadSources(ctx, s, v)
		if err != nil {
			return nil, err
		}
		lost = append(lost, running.ListLostEdits(u.Sources)...)
	}
	slices.Sort(lost)
	return slices.Compact(lost), nil
}

// ListLostEdits returns the edited files that differ in next, sorted. Both may be nil.
func (s *Sources) ListLostEdits(next *Sources) (lost []string) {
	if s == nil {
		return nil
	}
	for name := range s.Project {
		// git may change the line endings of a patched file.
		if next == nil || !bytes.Equal(withoutCR(s.Inputs[name]), withoutCR(next.Inputs[name])) {
			lost = append(lost, name)
		}
	}
	slices.Sort(lost)
	return lost
}

func withoutCR(in Input) []byte {
	return bytes.ReplaceAll(in.Content, []byte("\r\n"), []byte("\n"))
}
