//go:build slow

package deploycmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/node/deploy"
)

func TestUpdateModeTakesWranglersForms(t *testing.T) {
	const flag = "--" + updateModeFlag
	for line, want := range map[string]string{
		"5m":                             "<nil> [5m]",
		flag + ",immediate,5m":           "0s [5m]",
		flag + ",deferred,30s":           "30s []",
		flag + ",deferred 1.5,chat":      "1.5s [chat]",
		"chat," + flag + "=deferred,24h": "24h0m0s [chat]",
		flag + ",deferred":               "want immediate, or deferred and a limit",
		flag + ",deferred,25h":           "want immediate, or deferred and a limit",
		flag + ",deferred,1us":           "want immediate, or deferred and a limit",
		flag + "=":                       "want immediate, or deferred and a limit",
		"--sockets=":                     "want keep or close",
		"--sockets,open":                 "want keep or close",
	} {
		var f updateFlags
		var o deploy.Options
		c := new(cobra.Command)
		f.addUpdate(c)
		if err := c.ParseFlags(strings.Split(line, ",")); err != nil {
			t.Fatal(err)
		}
		rest, err := f.applyUpdate(c, c.Flags().Args(), &o)
		if got := fmt.Sprint(o.Delay, rest, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestDeploymentsNamesTheSettingThatSavesWork(t *testing.T) {
	var out strings.Builder
	writeUpdates(&out, deploy.Updates{Strategy: deploy.Strategy{Mode: "deferred", MaxDelay: 86400},
		Sockets: "close", Older: 1, CutOff: []deploy.CutOff{{Instances: 2, Advice: "wait"}}})
	const want = "Updates: deferred for at most 86400 s. Sockets: close.\n" +
		"On older code: 1 object.\n" +
		"Cut off with unfinished work: 2 instances. To avoid that, wait.\n"
	if out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}
