package movedata

import (
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
)

func version(text string) (f Fingerprint) {
	if text != "" {
		f.Add("its value", []byte(text))
		f.HasData = text != "schema"
	}
	return f
}

func TestUploadOverwritesOnlyItsOwnWrites(t *testing.T) {
	for _, c := range []struct {
		name, arrived, sent, want, have string
		verdict                         Verdict
	}{
		{"a first upload", "", "", "a", "", Write},
		{"tables from migrations", "", "", "a", "schema", Write},
		{"data from before", "", "", "a", "x", Conflict},
		{"a change in the old home", "a", "", "b", "a", Write},
		{"a deletion in the old home", "a", "", "", "a", Write},
		{"a change in the cluster", "a", "", "a", "x", Keep},
		{"a deletion in the cluster", "a", "", "a", "", Keep},
		{"changes in both", "a", "", "b", "x", Conflict},
		{"a change of what the cluster has deleted", "a", "", "b", "", Deleted},
		{"a deletion of what the cluster has changed", "a", "", "", "x", Conflict},
		{"a kill after the write", "a", "b", "c", "b", Write},
		{"a kill, and a change back", "a", "b", "a", "b", Write},
		{"a kill before the write", "a", "b", "b", "a", Write},
	} {
		h := new(movedir.History)
		if c.arrived != "" {
			NoteArrived(h, version(c.arrived).Digest())
		}
		if c.sent != "" {
			NoteSent(h, version(c.sent), "upload")
		}

		if got := Decide(version(c.want), version(c.have), h, false); got != c.verdict {
			t.Errorf("%s: got the verdict %d, want %d", c.name, got, c.verdict)
		}
		if got := Decide(version(c.want), version(c.have), h, true); got != Write {
			t.Errorf("%s: --replace has the verdict %d", c.name, got)
		}
	}
}
