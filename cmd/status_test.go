package cmd

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node"
)

func TestStatusNamesQuarantinedObjects(t *testing.T) {
	until := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	s := node.Status{Nodes: []node.NodeStatus{{ID: "a"}}, Quarantined: []node.Quarantined{
		{Object: "Job/nightly", Method: "Alarm", Until: until},
		{Object: "Order/17", Method: "Pay", Until: until},
	}}
	var out strings.Builder
	if err := writeStatus(&out, &s, nil); err != nil {
		t.Fatal(err)
	}
	_, got, _ := strings.Cut(out.String(), "\n\n")
	const want = `QUARANTINED  UNTIL                 FATAL METHOD
Job/nightly  2030-01-02T03:04:05Z  Alarm
Order/17     2030-01-02T03:04:05Z  Pay
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
