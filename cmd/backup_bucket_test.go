package cmd

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/bucket/s3test"
)

func TestVerifyTellsOfTheBucketAndBlamesNoFile(t *testing.T) {
	files := bucket.NewMemory()
	if err := files.Put(t.Context(), ring.ClusterID{1}.String()+"/log/a", nil); err != nil {
		t.Fatal(err)
	}
	s := s3test.Serve(t, files)
	faults := []s3test.Fault{s3test.None, s3test.NoRoute}
	s.SetFaults(func(s3test.Request) (f s3test.Fault) {
		if len(faults) == 0 {
			return s3test.Deny
		}
		f, faults = faults[0], faults[1:]
		return f
	})
	var out, stderr strings.Builder
	a := &shell.App{Name: "ringfence", Out: &out, Err: &stderr}
	code := execute(t.Context(), a, []string{"backup", "verify", s.URL(), "--json"})
	var v struct {
		OK       bool
		Clusters []struct {
			Faults     []string
			Unfinished string
		}
	}
	if err := json.Unmarshal([]byte(out.String()), &v); err != nil || code != shell.ExitError ||
		v.OK ||
		len(v.Clusters[0].Faults) > 0 || !strings.Contains(v.Clusters[0].Unfinished, "Denied") ||
		!strings.Contains(stderr.String(), "retrying for up to") {
		t.Errorf("exit code %d\n%s%s", code, &out, &stderr)
	}
}
