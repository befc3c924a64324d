package cmd

import (
	"log/slog"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/js/egress"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// fetchFlag is --fetch-allow.
type fetchFlag struct {
	list  []string
	rules *egress.Rules // set by check; nil without the flag
}

var entrySeparator = regexp.MustCompile(`\s*,\s*|\s+`)

func (f *fetchFlag) add(c *cobra.Command) {
	// A StringSlice would silently drop all but the first line of "$(cat ranges)".
	c.Flags().StringArrayVar(&f.list, "fetch-allow", nil,
		"`ranges` that Workers may connect to, such as public,10.0.5.0/24, or none "+
			"(default: all but link-local addresses)")
}

func (f *fetchFlag) check(c *cobra.Command) (err error) {
	if !c.Flags().Changed("fetch-allow") {
		return nil
	}
	entries := entrySeparator.Split(strings.TrimSpace(strings.Join(f.list, ",")), -1)
	if f.rules, err = egress.Parse(entries); err != nil {
		return shell.Usagef(c, "--fetch-allow: %v", err)
	}
	return nil
}

// args returns the flag for a node of up or dev.
func (f *fetchFlag) args() []string {
	if f.rules == nil {
		return nil
	}
	return []string{"--fetch-allow", strings.Join(f.list, ",")}
}

func (f *fetchFlag) warnIfAbsent(log *slog.Logger) {
	if f.rules == nil {
		log.Warn("Workers can connect to this machine and its private networks",
			"component", "workers",
			"advice", "start with --fetch-allow public, and add the ranges that they need")
	}
}
