package shell

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

// ReadTraceFlag returns the value of --trace, or nil if the flag is not set.
func ReadTraceFlag(c *cobra.Command) (*tracing.Context, error) {
	f := c.Flag("trace")
	if !f.Changed {
		return nil, nil
	}
	text := strings.ToLower(f.Value.String())
	trace := cmp.Or(tracing.Parse(text, ""), tracing.Parse("00-"+text+"-0000000000000001-01", ""))
	if trace == nil {
		return nil, Usagef(c, "--trace %s: want 32 hexadecimal digits, not all zero, or a "+
			"traceparent", cli.Shown(text))
	}
	return trace, nil
}
