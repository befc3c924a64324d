package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/ops"
)

const heldWork = "calls run, but alarms, schedules, messages, flows and expiry wait"

func findHeldShards(f *Facts) []ops.Finding {
	h := f.Status.Held
	if h == nil || h.Shards == 0 {
		return nil
	}
	text := "the cluster is on hold"
	if h.Shards < f.Status.Shards {
		text += fmt.Sprintf(" in %d of %d shards", h.Shards, f.Status.Shards)
	}
	if len(h.Resumed) > 0 {
		text += ", except for " + strings.Join(h.Resumed, ", ")
	}
	return []ops.Finding{{Problem: fmt.Sprintf("%s: %s; a restore has held them as of %s", text,
		heldWork, stamp(h.Since))}}
}

// adviceOnUpload returns "" unless a class awaits the switch of a move. The usual advice would fire
// its alarms in both homes, or remove the upload.
func adviceOnUpload(f *Facts, class string) string {
	for _, c := range f.Checkups {
		if c.Workers != nil && slices.Contains(c.Workers.Uploaded, class) {
			return "the objects were uploaded for a move, and their alarms belong to the old home " +
				"until the switch; hold them with move upload DIR --hold, and end the switch " +
				"with move finish DIR"
		}
	}
	return ""
}

func findHeldObjects(f *Facts) []ops.Finding {
	h := f.Status.Held
	if h == nil || len(h.Examples) == 0 {
		return nil
	}
	text := h.Examples[0] + " is"
	if h.Objects > 1 {
		text = fmt.Sprintf("%d objects, such as %s, are", h.Objects, h.Examples[0])
	}
	return []ops.Finding{{Objects: h.Examples,
		Problem: text + " held by import --hold or rewind --as: " + heldWork}}
}
