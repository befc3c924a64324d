package objectcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
)

// AddFacetFlag adds --facet to a command. The function returns the selected path.
func AddFacetFlag(c *cobra.Command) func() ops.FacetPath {
	names := c.Flags().StringArray("facet", nil,
		"read the facet with this `name`, with %00 for NUL; repeat it for a facet's facet")
	cli.MarkVerbatim(c.Flags().Lookup("facet"))
	return func() ops.FacetPath { return ops.NewFacetPath(*names) }
}

// writeFacets writes a row for each facet, with the flags that select it.
func writeFacets(row func(name, format string, args ...any), i *ops.Inspection) {
	for _, f := range i.Facets {
		size := fmt.Sprintf("%s, %s", shell.Plural(f.Keys, "key"),
			shell.Plural(int(f.Bytes), "byte"))
		if f.Partial {
			size = "at least " + size
		}
		if f.Database > 0 {
			size += fmt.Sprintf(", database of %d bytes", f.Database)
		}
		row("facet", "%s: %s", f.Path.Flags(), size)
	}
	if i.FacetCursor != "" {
		row("", "there are more facets: --cursor %s", i.FacetCursor)
	}
}
