package statuscmd

import (
	"os"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/ops"
)

func TestHealthyReportKeepsScriptsWorking(t *testing.T) {
	h := &ops.Health{OK: true, Checked: []string{"shards"}}
	var out, errs strings.Builder
	err := writeDiagnosis(&shell.App{Out: &out, Err: &errs}, h)
	if err != nil || out.String() != "nothing is wrong\n" || errs.String() != "checked: shards\n" {
		t.Errorf("%q, %q, %v", &out, &errs, err)
	}

	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	errs.Reset()
	if err := writeDiagnosis(&shell.App{Out: null, Err: &errs}, h); err != nil || errs.Len() > 0 {
		t.Errorf("cron would mail %q: %v", &errs, err)
	}
}

func TestOnlyNotesAreLabeled(t *testing.T) {
	h := &ops.Health{Findings: []ops.Finding{{Problem: "a", Advice: "b"},
		{Problem: "c", Advice: "d", Note: true}}}
	var out strings.Builder
	err := writeDiagnosis(&shell.App{Out: &out}, h)
	if err != nil || out.String() != "a\n    b\nnote: c\n    d\n" {
		t.Errorf("%q, %v", &out, err)
	}
}
