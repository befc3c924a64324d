package nodecmd

import (
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/egress"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// FetchFlag is --fetch-allow.
type FetchFlag struct {
	list  []string
	Rules *egress.Rules // set by check; nil without the flag
}

var entrySeparator = regexp.MustCompile(`\s*,\s*|\s+`)

func (f *FetchFlag) Add(c *cobra.Command) {
	// A StringSlice would silently drop all but the first line of "$(cat ranges)".
	c.Flags().StringArrayVar(&f.list, "fetch-allow", nil,
		"`ranges` that Workers may connect to, such as public,10.0.5.0/24,127.0.0.1:5432, or "+
			"none (default: public; under dev and up, fetch also reaches private addresses)")
}

func (f *FetchFlag) Check(c *cobra.Command) (err error) {
	if !c.Flags().Changed("fetch-allow") {
		return nil
	}
	entries := entrySeparator.Split(strings.TrimSpace(strings.Join(f.list, ",")), -1)
	if f.Rules, err = egress.Parse(entries); err != nil {
		return shell.Usagef(c, "--fetch-allow: %v", err)
	}
	return nil
}

// Args returns the flag for a node of up or dev.
func (f *FetchFlag) Args() []string {
	if f.Rules == nil {
		return nil
	}
	return []string{"--fetch-allow", strings.Join(f.list, ",")}
}
