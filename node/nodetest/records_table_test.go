package nodetest_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/client"
)

// A new record needs a row in the manual. The tests of the tools then fail until hoarder has it.
func TestManualHasEveryRecordWithItsTraits(t *testing.T) {
	matrix := readMatrix(t)
	for number := range 256 {
		switch byte(number) {
		case shard.MetaFolding: // no tool meets it: see whole_test.go
			continue
		case shard.MetaNested: // see records_facets_test.go
			continue
		case shard.MetaUndos: // see bookmarks_test.go
			continue
		case shard.MetaHashes, shard.MetaSweep: // see keys_older_test.go
			continue
		case shard.MetaWriter: // only a Worker's objects have it: see workerstest/recovery_test.go
			continue
		}
		rec, err := shard.RecordOf(shard.MetaKey("C", "k", byte(number)))
		row := matrix[rowsByNumber[byte(number)]]
		if (err == nil) != (row != nil) {
			t.Errorf("record %d %q must be in the table of store/shard, in rowsByNumber and in %s",
				number, rec.Name, recordsPage)
			continue
		}
		for trait, want := range map[shard.Trait]bool{
			shard.Cleared:  row["DeleteAll"] == "removed",
			shard.Expires:  row["delete"] == "removed" && row["expiry"] != "kept",
			shard.Rewound:  row["rewind"] == "rewound",
			shard.CopiedAs: row["rewind --as"] == "copied",
			shard.Exported: row["export, import"] == "copied",
			shard.Restored: row["restore"] == "copied",
			shard.Fires:    row["restore"] != row["restore --no-alarms"],
		} {
			if got := rec.Traits&trait != 0; got != want {
				t.Errorf("%s: trait %#x is %t, but the manual says %v", rec.Name, trait, got, row)
			}
		}
	}
}

func wantUnknownRecord(t *testing.T, what string, err error) {
	t.Helper()
	// Only the text crosses the network.
	if err == nil || !strings.Contains(err.Error(), shard.ErrUnknownRecord.Error()) {
		t.Errorf("%s: got %v, want ErrUnknownRecord", what, err)
	}
}

func TestToolsRefuseAnUnknownRecord(t *testing.T) {
	t.Parallel()
	want := readMatrix(t)[rowUnknown]
	// The numbers are below, between and above the known ones.
	for _, number := range slowtest.Pick([]byte{100}, []byte{0, 3, 100, 254}) {
		w := shard.Write{Key: shard.MetaKey(hoarderID.Class, hoarderID.Key, number),
			Value: []byte("new")}
		for tool := range dataTools {
			runInBubble(t, fmt.Sprint(number, "/", tool), func(t *testing.T) {
				got, err := runTool(t, tool, func(h *hoard) { h.plant(w) })
				if got[rowUnknown] != want[tool] {
					t.Errorf("got %q, the manual says %q", got[rowUnknown], want[tool])
				}
				if want[tool] != "waits" {
					wantUnknownRecord(t, tool, err)
				}
			})
		}
		runInBubble(t, fmt.Sprint(number, "/other side"), func(t *testing.T) {
			testUnknownOnTheOtherSide(t, w)
		})
	}
}

// testUnknownOnTheOtherSide puts the record where dataTools do not: into the target of an import or
// of rewind --as, and into the source of a rewind.
func testUnknownOnTheOtherSide(t *testing.T, w shard.Write) {
	h := startHoard(t, time.Hour)
	wantRefusal := func(what string, try func() error) {
		before := readRecords(h.c, hoarderID)
		wantUnknownRecord(t, what, try())
		if after := readRecords(h.c, hoarderID); !maps.Equal(before, after) {
			t.Errorf("%s has changed the object\nfrom %.200v\nto   %.200v", what, before, after)
		}
	}
	lines := thenError(exportAll(t, operator(h.c), ops.ExportOptions{}), nil)
	h.plant(w)
	for name, e := range map[string]ops.Existing{"import": ops.Refuse, "--replace": ops.Replace} {
		wantRefusal(name, func() (failed error) {
			if e == ops.Replace { // as the command does
				if err := operator(h.c).Pause(t.Context(), lines, nil); err != nil {
					return err
				}
			}
			_, err := operator(h.c).Import(t.Context(), lines, ops.ImportOptions{Existing: e,
				Failed: func(_ int, _ string, err error) { failed = err }})
			return errors.Join(err, failed)
		})
	}
	wantRefusal("rewind --as", func() error {
		_, err := h.c.Client().Rewind(t.Context(), hoarderID.Class, "other", h.point,
			&client.RewindOptions{As: hoarderID.Key})
		return err
	})
	point := h.backUpAgain()
	h.plant(shard.Write{Key: w.Key, Delete: true})
	wantRefusal("rewind", func() error { return h.rewind(point, "") })
}
