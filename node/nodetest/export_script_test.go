package nodetest_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// exportAsScript exports Counter/a with only the fields that the admin API's page names.
func exportAsScript(t *testing.T, c *nodetest.Cluster) (lines []ops.Exported, _ error) {
	shard := wiring.Of(c.Node(0)).Ring().ShardOf("Counter", "a")
	q := map[string]any{"shard": shard, "class": "Counter",
		"key": "a"}
	for range 100 {
		body, _ := json.Marshal(q)
		b, err := c.Client().Request(t.Context(), c.Node(0).Addr(), "export", body)
		if err != nil {
			return nil, err
		}

		var page struct {
			Objects []ops.Exported
			Next    map[string]any
		}
		if err := json.Unmarshal(b, &page); err != nil {
			return nil, err
		}
		lines = append(lines, page.Objects...)
		if page.Next == nil {
			return lines, nil
		}
		q["after"] = page.Next
	}
	return nil, errors.New("the export does not end")
}

// startWithLines returns a cluster that has imported the lines.
func startWithLines(t *testing.T, lines ...string) *nodetest.Cluster {
	t.Helper()
	c := nodetest.Start(t, 1, stock.Counter())
	parsed := func(yield func(ops.Line, error) bool) {
		for i, text := range lines {
			if !yield(ops.ParseLine(i+1, []byte(text))) {
				return
			}
		}
	}
	_, err := ops.New(c.Client(), []string{c.Node(0).Addr()}, time.Minute).Import(t.Context(), parsed,
		ops.ImportOptions{Failed: func(line int, _ string, err error) { t.Error(line, err) }})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// heldCopy begins the line of an object whose work waits, so that an export finds all of it.
const heldCopy = `{"object":"Counter/a","storage":[],"copy_since":"1999-01-01T00:00:00Z",`

func TestScriptExportsCausesAndTheHoldOfACopy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startWithLines(t, heldCopy+
			`"schedules":[{"name":"s","method":"Increment","at":"2100-01-01T00:00:00Z","cause":7}],`+
			`"messages":[{"to":"Counter/b","method":"Increment","cause":8}]}`)

		lines, err := exportAsScript(t, c)
		if err != nil || len(lines) != 1 {
			t.Fatalf("got %+v, %v", lines, err)
		}
		if l := lines[0]; l.CopySince.Year() != 1999 || l.Schedules[0].Cause != 7 ||
			l.Messages[0].Cause != 8 {
			t.Errorf("got %+v", l.ExportedWork)
		}
	})
}

func TestScriptExportsMessagesThatTakeSeveralResponses(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const parts, each = 14, 20 // of 50 kB
		message := fmt.Sprintf(`,{"to":"Counter/b","method":"Increment","arg":%q}`,
			strings.Repeat("x", 50_000))
		file := []string{heldCopy + `"more_work":true}`}
		for i := range parts {
			file = append(file, fmt.Sprintf(
				`{"object":"Counter/a","part":true,"storage":[],"messages":[%s],"more_work":%t}`,
				strings.Repeat(message, each)[1:], i < parts-1))
		}

		lines, err := exportAsScript(t, startWithLines(t, file...))
		messages := 0
		for _, l := range lines {
			messages += len(l.Messages)
		}
		if err != nil || messages != parts*each {
			t.Errorf("got %d messages, %v; want %d", messages, err, parts*each)
		}
	})
}

// A script does not ask for the list "failed", and would miss the object in silence.
func TestUnreadableObjectFailsTheExportOfAScript(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startWithLines(t, `{"object":"Counter/a","next":"b","storage":[{"key":"a","value":1}]}`)

		_, err := exportAsScript(t, c)
		if err == nil || !strings.Contains(err.Error(), "only a part of Counter/a") {
			t.Errorf("got %v", err)
		}
	})
}
