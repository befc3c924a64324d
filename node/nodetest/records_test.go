package nodetest_test

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/quarantine"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/client"
)

const recordsPage = "../../cmd/docs/records.md"

// readMatrix returns the cells of the manual's matrix, by row and column.
func readMatrix(t *testing.T) map[string]map[string]string {
	t.Helper()
	b, err := os.ReadFile(recordsPage)
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(b), "<!-- test: records -->")
	text, _, _ = strings.Cut(text, "<!-- end -->")
	lines := strings.Split(strings.TrimSpace(strings.NewReplacer("`", "", "*", "").Replace(text)),
		"\n")
	split := func(line string) []string { return strings.Split(strings.Trim(line, "| "), " | ") }
	columns, tools := split(lines[0])[1:], slices.Sorted(maps.Keys(dataTools))
	if !slices.Equal(slices.Sorted(slices.Values(columns)), tools) {
		t.Fatalf("%s has the columns %q, want %q", recordsPage, columns, tools)
	}
	matrix := map[string]map[string]string{}
	for _, line := range lines[2:] {
		cells := split(line)
		if len(cells) != 1+len(columns) {
			t.Fatalf("%s: wrong number of cells in %s", recordsPage, line)
		}
		matrix[cells[0]] = map[string]string{}
		for i, column := range columns {
			matrix[cells[0]][column] = cells[1+i]
		}
	}
	return matrix
}

// dataTools are the columns of the matrix. A tool that copies returns the records of the copy, even
// if it fails. One that works in place returns nil.
var dataTools = map[string]func(*hoard) (objectRecords, error){
	"DeleteAll": func(h *hoard) (objectRecords, error) {
		return nil, hoarderIn(h.c).Call(h.t.Context(), "Clear", nil, nil)
	},
	"expiry": func(h *hoard) (objectRecords, error) {
		time.Sleep(time.Until(h.expiry) + 2*time.Second) // virtual
		return nil, nil
	},
	"delete": func(h *hoard) (objectRecords, error) {
		q := ops.DeleteRequest{Object: hoarderID.String()}
		return nil, operator(h.c).Delete(h.t.Context(), q)
	},
	"rewind": func(h *hoard) (objectRecords, error) { return nil, h.rewind(h.point, "") },
	"rewind --as": func(h *hoard) (objectRecords, error) {
		err := h.rewind(h.backUpAgain(), "copy")
		return readRecords(h.c, actor.ID{Class: hoarderID.Class, Key: "copy"}), err
	},
	"export, import":      (*hoard).exportAndImport,
	"restore":             func(h *hoard) (objectRecords, error) { return h.restore(false) },
	"restore --no-alarms": func(h *hoard) (objectRecords, error) { return h.restore(true) },
	"dev --from":          func(h *hoard) (objectRecords, error) { return h.fetch(false) },
	"dev --from --alarms": func(h *hoard) (objectRecords, error) { return h.fetch(true) },
}

func (h *hoard) rewind(point, as string) error {
	_, err := h.c.Client().Rewind(h.t.Context(), hoarderID.Class, hoarderID.Key, point,
		&client.RewindOptions{As: as})
	return err
}

func (h *hoard) exportAndImport() (objectRecords, error) {
	for _, err := range operator(h.c).Export(h.t.Context(), ops.ExportOptions{}) {
		if err != nil {
			return objectRecords{}, err
		}
	}
	to := nodetest.StartSmall(h.t, nil, defineHoarder(2))
	importText(h.t, to, exportText(h.t, h.c), ops.Refuse, false)
	return readRecords(to, hoarderID), nil
}

func (h *hoard) restore(noAlarms bool) (objectRecords, error) {
	h.backUpAgain()
	cfg := restore.Config{Bucket: h.bucket, NoAlarms: noAlarms, Data: "/data",
		Store: nodetest.StoreOn(vfs.NewMem()), Settings: restore.Settings{Shards: 3}}
	if _, err := restore.Run(h.t.Context(), cfg); err != nil {
		return objectRecords{}, err
	}
	return readRecords(nodetest.StartRestored(h.t, cfg, nil, defineHoarder(2)), hoarderID), nil
}

func (h *hoard) fetch(alarms bool) (objectRecords, error) {
	session := h.c.StartSession(overlay.Config{Alarms: alarms}, defineHoarder(2))
	err := hoarderIn(session).Call(h.t.Context(), "Get", nil, nil)
	return readRecords(session, hoarderID), err
}

// rareRecords add the rows that an object in normal operation lacks. Most of them stop some tool,
// so each gets an object of its own.
var rareRecords = map[string]func(*hoard){
	rowsByNumber[shard.MetaHold]: func(h *hoard) {
		q := ops.ChangeRequest{Object: hoarderID.String(), Pause: true}
		if err := operator(h.c).Change(h.t.Context(), q); err != nil {
			h.t.Fatal(err)
		}
	},
	rowImport: func(h *hoard) {
		importText(h.t, h.c, fmt.Sprintf(`{"object":%q,"storage":[{"key":"a","value":1}],`+
			`"next":"b","expiry":%q}`, hoarderID, h.expiry.Format(time.RFC3339)), ops.Replace, true)
	},
	rowRewind: func(h *hoard) { // it cannot end, because its source is in another cluster's backup
		h.plant(shard.Write{Key: shard.RewindKey(hoarderID.Class, hoarderID.Key),
			Value: shard.AppendRewind(nil, shard.Rewind{Moment: h.point, Undo: h.point})})
	},
	rowHold: func(h *hoard) {
		h.plant(shard.Hold{Since: 1}.Write(hoarderID.Class, hoarderID.Key))
	},
	rowCrash: func(h *hoard) {
		h.plant(shard.Write{Key: shard.CrashKey(hoarderID.Class, hoarderID.Key),
			Value: quarantine.Record{Deaths: 1, Method: "Fill"}.Encode()})
	},
	rowFetched: func(h *hoard) {
		h.plant(shard.Write{Key: shard.FetchedKey(hoarderID.Class, hoarderID.Key),
			Value: []byte("old")})
	},
}

// runTool gives a new hoarder to prepare, and then to a tool. It returns the matrix's word for what
// has become of each record, and the tool's error.
func runTool(t *testing.T, tool string, prepare func(*hoard)) (map[string]string, error) {
	life := 3 * time.Hour
	if tool == "expiry" {
		life = 10 * time.Second
	}
	h := startHoard(t, life)
	prepare(h)
	before := readRecords(h.c, hoarderID)
	copied, err := dataTools[tool](h)
	after := readRecords(h.c, hoarderID)
	unchanged := maps.Equal(before, after)
	if (err != nil || copied != nil) && !unchanged {
		t.Errorf("the object has changed (error: %v)\nfrom %.200v\nto   %.200v", err, before, after)
	}
	if err != nil && len(copied) > 0 {
		t.Errorf("%v, but the copy has %.200v", err, copied)
	}
	words := map[string]string{}
	for row, was := range before {
		switch {
		case err != nil:
			words[row] = "refused"
		case copied != nil:
			words[row] = describeCopy(was, copied[row])
		case unchanged:
			words[row] = "waits"
		default:
			words[row] = describeChange(h.past[row], was, after[row])
		}
	}
	return words, err
}

func describeChange(past, before, after string) string {
	switch after {
	case "":
		return "removed"
	case before:
		return "kept"
	case past:
		return "rewound"
	}
	if strings.Contains(after, before) && strings.Contains(after, "due 2000-01-08") {
		return "kept for 7 days"
	}
	if strings.Contains(after, "due 2000-01-02") {
		return "kept for 24 hours"
	}
	return "set"
}

func describeCopy(source, copied string) string {
	switch {
	case copied == "":
		return "omitted"
	case copied == source:
		return "copied"
	case dueSoon.MatchString(source) && !dueSoon.MatchString(copied):
		return "dormant"
	}
	return "set"
}

func runInBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, test)
	})
}

func TestToolsTreatRecordsAsTheManualSays(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	matrix := readMatrix(t)
	for tool := range dataTools {
		runInBubble(t, tool, func(t *testing.T) {
			got, err := runTool(t, tool, func(*hoard) {})
			if err != nil {
				t.Fatal(err)
			}
			for row, want := range matrix {
				if rareRecords[row] == nil && row != rowUnknown && got[row] != want[tool] {
					t.Errorf("%s: got %q, the manual says %q", row, got[row], want[tool])
				}
			}
			for row := range got {
				if matrix[row] == nil || row == rowUnknown {
					t.Errorf("the manual lacks a record of the object: %s", row)
				}
			}
		})
	}
}

func TestToolsTreatRareRecordsAsTheManualSays(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	matrix := readMatrix(t)
	for row, prepare := range rareRecords {
		for tool := range dataTools {
			if row == rowCrash && tool == "DeleteAll" {
				continue // a planted record is of another build, so it refuses no call
			}
			runInBubble(t, row+"/"+tool, func(t *testing.T) {
				got, err := runTool(t, tool, prepare)
				if want := matrix[row][tool]; got[row] != want || want == "" {
					t.Errorf("got %q (error: %v), the manual says %q", got[row], err, want)
				}
			})
		}
	}
}
