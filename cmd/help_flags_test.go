package cmd

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/deploycmd"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/movecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/storecmd"
)

// forEachHelp calls f with the help of each command, also the hidden ones and those of Workers.
func forEachHelp(t *testing.T, f func(c *cobra.Command, help string)) {
	a := &shell.App{Name: "ringfence"}
	root := newRoot(a)
	root.AddCommand(storecmd.NewCommands(a)...)
	root.AddCommand(deploycmd.NewCache(a), movecmd.NewMove(a))
	root.InitDefaultHelpCmd()

	for queue := []*cobra.Command{root}; len(queue) > 0; queue = queue[1:] {
		c := queue[0]
		queue = append(queue, c.Commands()...)

		var help strings.Builder
		c.SetOut(&help)
		c.InitDefaultHelpFlag()
		if err := c.Help(); err != nil || !strings.Contains(help.String(), "\nFlags:\n") {
			t.Fatalf("%s: the help lists no flags (error: %v):\n%s", c.CommandPath(), err, &help)
		}
		f(c, help.String())
	}
}

func TestHelpFitsInHundredColumns(t *testing.T) {
	forEachHelp(t, func(c *cobra.Command, help string) {
		for line := range strings.SplitSeq(help, "\n") {
			if n := utf8.RuneCountInString(strings.ReplaceAll(line, "\t", "        ")); n > 100 {
				t.Errorf("%s: a line has %d columns: %s", c.CommandPath(), n, line)
			}
		}
	})
}

func TestHelpHasOneWholeEntryForEachFlag(t *testing.T) {
	unwrapped := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	names := func(text string) []string {
		return slices.Sorted(slices.Values(pagetest.FindAll(`(?m)^ +(?:-\w, )?--([\w-]+)`, text)))
	}

	forEachHelp(t, func(c *cobra.Command, help string) {
		_, got, _ := strings.Cut(help, "\nFlags:\n")
		want := c.LocalFlags().FlagUsages() + c.InheritedFlags().FlagUsages()
		if !slices.Equal(names(got), names(want)) {
			t.Errorf("%s: the help lists %q, want %q", c.CommandPath(), names(got), names(want))
		}

		got = unwrapped(got)
		for entry := range strings.Lines(want) {
			if !strings.Contains(got, unwrapped(entry)) {
				t.Errorf("%s: the help lacks %q", c.CommandPath(), unwrapped(entry))
			}
		}
	})
}

func TestHelpGroupsTheFlagsOfServers(t *testing.T) {
	for _, name := range []string{"node", "gateway"} {
		help := runHere(t, name, "--help").Stdout
		if !strings.Contains(help, "\nWeb Flags:\n") || strings.Contains(help, "Other Flags:") {
			t.Errorf("%s: want each flag in a section of flagGroups, got:\n%s", name, help)
		}
	}
}
