package deploy

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor"
	adminvalue "github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
)

func TestExportedTableHasOnlyTheNamesOfSecrets(t *testing.T) {
	w := &plan.Worker{Name: "shop", Secrets: map[string]string{"B": "hush", "A": "hush"}}
	e := ops.Exported{Object: TableID.String()}
	for key, record := range map[string]any{"worker/shop": w, "worker/bare": &plan.Worker{},
		"pending/a": &plan.Pending{Worker: w},
		"pending/b": &wrappedPending{Hiding: &plan.Pending{Worker: w}}} {
		b, err := actor.Marshal(record)
		if err != nil {
			t.Fatal(err)
		}
		e.Storage = append(e.Storage, ops.Entry{Key: adminvalue.Text(key), Value: b})
	}
	line, err := json.Marshal(&e)
	if err != nil || !bytes.Contains(line, []byte("hush")) {
		t.Fatalf("%s, %v", line, err)
	}

	for range 2 { // the command repeats what the node has done
		var omitted map[string][]string
		line, omitted, err = OmitSecrets(line)
		if err != nil || bytes.Contains(line, []byte("hush")) || len(omitted) != 1 ||
			!slices.Equal(omitted["shop"], []string{"A", "B"}) {
			t.Fatalf("%s, %v, %v", line, omitted, err)
		}
	}
}
