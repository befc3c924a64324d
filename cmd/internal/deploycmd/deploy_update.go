package deploycmd

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

const updateModeFlag = "durable-objects-code-update-mode" // Wrangler's

// updateFlags are the flags of `deploy` that say how running instances end.
type updateFlags struct{ sockets, mode string }

func (f *updateFlags) addUpdate(c *cobra.Command) {
	c.Flags().StringVar(&f.sockets, "sockets", "",
		"`policy` for an object's hibernating WebSockets when it loses work: keep or close "+
			"(default: unchanged; close for a new Worker)")
	c.Flags().StringVar(&f.mode, updateModeFlag, "",
		"`mode` of this update: immediate, or deferred and a limit such as 30s "+
			"(default: from the Wrangler file)")
}

// splitMode returns the words of the mode, and the other arguments. In Wrangler's form, the limit
// after "deferred" is an argument of its own.
func (f *updateFlags) splitMode(args []string) (mode, rest []string) {
	mode = strings.Fields(f.mode)
	i := slices.IndexFunc(args, func(arg string) bool {
		_, err := parseDelay(arg)
		return err == nil
	})
	if i < 0 || !slices.Equal(mode, []string{"deferred"}) {
		return mode, args
	}
	return append(mode, args[i]), slices.Concat(args[:i], args[i+1:])
}

// parseDelay reads a duration, or a number of seconds.
func parseDelay(s string) (time.Duration, error) {
	if s != "" && strings.Trim(s, "0123456789.") == "" {
		s += "s"
	}
	return time.ParseDuration(s)
}

// applyUpdate checks the flags and copies them to o. It returns the arguments that are not theirs.
func (f *updateFlags) applyUpdate(c *cobra.Command, args []string,
	o *deploy.Options) ([]string, error) {
	o.Sockets = plan.Sockets(f.sockets)
	if c.Flags().Changed("sockets") && o.Sockets != plan.SocketsKeep &&
		o.Sockets != plan.SocketsClose {
		return nil, shell.Usagef(c, "--sockets %s: want keep or close", cli.Shown(f.sockets))
	}
	mode, args := f.splitMode(args)
	if slices.Equal(mode, []string{"immediate"}) {
		o.Delay = new(time.Duration)
	} else if len(mode) == 2 && mode[0] == "deferred" {
		d, err := parseDelay(mode[1])
		if err == nil && d >= 0 && d <= plan.MaxDelay && d%time.Millisecond == 0 {
			o.Delay = &d
		}
	}
	if o.Delay == nil && c.Flags().Changed(updateModeFlag) {
		return nil, shell.Usagef(c,
			"--%s %s: want immediate, or deferred and a limit from 0s to 24h "+
				"in whole milliseconds", updateModeFlag, cli.Shown(strings.Join(mode, " ")))
	}
	return args, nil
}

// toSeconds is d.Seconds without its error of rounding, which would show in the output.
func toSeconds(d time.Duration) float64 { return float64(d.Milliseconds()) / 1000 }
