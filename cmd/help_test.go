package cmd

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/deploycmd"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/movecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/storecmd"
	"github.com/ringfence/ringfence/node/access"
)

func TestVersionFlagPrintsTheVersion(t *testing.T) {
	o := runHere(t, "--version")
	o.Want(t, 0)
	if want := runHere(t, "version").Stdout; o.Stdout != want {
		t.Errorf("got %q, want %q", o.Stdout, want)
	}
	runHere(t, "-v", "version").Want(t, shell.ExitUsage)
}

func TestTyposGetSuggestions(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"stauts":              "status",
		"stauts --json":       "status",
		"STATUS":              "status",
		"dve":                 "dev",
		"hlep":                "help",
		"rolbak":              "rollback",
		"depl":                "deploy or deployments",
		"logs":                "tail",
		"backup lsit":         "list",
		"secret ptu --name a": "put",
		"bench spred":         "spread",
		"completion bsah":     "bash",
		"--verison":           "--version",
		"version -json":       "--json",
		"version --loglevel":  "--log-level",
		"status --sever=a:1":  "--server",
		"dev --port 1":        "--base-port",
		"xy":                  "",
		"prboe":               "", // hidden
		"node --control":      "", // hidden
		"version --colour":    "",
	} {
		var out strings.Builder
		a := &shell.App{Name: "ringfence", Out: &out, Err: &out}
		code := execute(t.Context(), a, strings.Fields(args))
		got := strings.Join(pagetest.FindAll(`did you mean (.*)\?`, out.String()), "")
		if code != shell.ExitUsage || got != want {
			t.Errorf("%s: want the suggestion %q, got exit code %d and %s", args, want, code, &out)
		}
	}
}

func TestHelpGroupsTheCommands(t *testing.T) {
	for _, c := range newRoot(&shell.App{Name: "ringfence"}).Commands() {
		if c.GroupID == "" && c.Name() != "version" && c.Name() != "completion" {
			t.Errorf("%s is in no group", c.Name())
		}
	}
}

func TestHelpLinksToPagesByURL(t *testing.T) {
	a := &shell.App{Name: "ringfence"}
	root := newRoot(a)
	root.AddCommand(storecmd.NewCommands(a)...)
	root.AddCommand(deploycmd.NewCache(a), movecmd.NewMove(a))
	for queue := []*cobra.Command{root}; len(queue) > 0; queue = queue[1:] {
		c := queue[0]
		queue = append(queue, c.Commands()...)
		for _, link := range pagetest.FindAll(`(\S+\.md)\b`, c.Long+"\n"+c.UsageString()) {
			file, isURL := strings.CutPrefix(link, manualURL)
			if _, err := os.Stat("../" + file); err != nil || !isURL {
				t.Errorf("%s: %s is not the URL of a page", c.CommandPath(), link)
			}
		}
	}
	for _, m := range manualPages {
		for name := range strings.SplitSeq(m.commands, ",") {
			if _, rest, err := root.Find(strings.Fields(name)); err != nil || len(rest) > 0 {
				t.Errorf("%s is linked from the unknown command %q", m.page, name)
			}
		}
	}
}

func TestEveryCommandLinksToAPage(t *testing.T) {
	a := &shell.App{Name: "ringfence"}
	ofWorkers := new(cobra.Command) // this test does not link Workers
	addGroup(ofWorkers, "Stores",
		append(storecmd.NewCommands(a), deploycmd.NewCache(a), movecmd.NewMove(a))...)
	addHelp(a, ofWorkers)

	for _, c := range append(newRoot(a).Commands(), ofWorkers.Commands()...) {
		if !c.Hidden && c.GroupID != "" && !strings.Contains(c.Long, manualURL) {
			t.Errorf("%s has no row in manualPages", c.Name())
		}
	}
}

func TestEveryCommandHasAnExample(t *testing.T) {
	for _, c := range newRoot(&shell.App{Name: "ringfence"}).Commands() {
		if !c.Hidden && c.Name() != "help" && c.Name() != "completion" && c.Example == "" {
			t.Errorf("%s has no example", c.Name())
		}
	}
}

func TestEveryCommandHasARule(t *testing.T) {
	for _, c := range newRoot(&shell.App{Name: "ringfence"}).Commands() {
		if _, ok := access.Commands[c.Name()]; !ok && c.Name() != "help" &&
			!strings.HasPrefix(c.Name(), "completion") {
			t.Errorf("the command %s has no row in access.Commands", c.Name())
		}
	}
}
