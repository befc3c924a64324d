package benchcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

// faultsByName has the values of --fault, which are the names of the workloads with such faults.
var faultsByName = map[string]suite.Fault{"none": "", "kill": suite.Kill, "pause": suite.Pause,
	"rolling": suite.Stop}

func benchCallCommand(a *shell.App) *cobra.Command {
	var f benchFlags
	c := &cobra.Command{
		Use:   "call CLASS METHOD [JSON]",
		Short: "Calls of a method of your own class",
		Long: `Call a method of your own class, on new objects whose keys have a fresh prefix.
The argument is a JSON value, as for the command call. The method really runs:
whatever it does to other objects or systems happens.

By default, the command starts a local cluster of this program. With --server, it
deletes the objects with its prefix afterwards. Failed calls are counted by kind.`,
		Example: fmt.Sprintf("  %s bench call Counter Increment 1\n"+
			"  %[1]s bench call Counter Increment 1 --idempotent --objects 1\n"+
			"  %[1]s bench call Counter Increment 1 --rate 500 --fault kill --plot kill.svg", a.Name),
		Args: shell.Between(2, 3),
	}
	usual := suite.NewMethodWorkload(suite.Method{Fault: suite.Pause})
	f.add(c, usual)
	f.addOwn(c, usual)
	fault := c.Flags().String("fault", "none",
		"kill or pause the node with the most objects, or restart all (rolling)")
	idempotent := c.Flags().Bool("idempotent", false, "give each call a random idempotency key")

	c.RunE = func(c *cobra.Command, args []string) error {
		m, err := readMethod(c, args, *fault)
		if err != nil {
			return err
		}
		m.Idempotent = *idempotent
		w := suite.NewMethodWorkload(m)
		if err := f.checkFor(c, w); err != nil {
			return err
		}

		f.method = &m
		fmt.Fprintf(a.Err, "%s.%s will really run, many times. What it does to other objects or "+
			"systems is not undone.\n", m.Class, m.Name)
		return benchOne(a, c, &f, w)
	}
	return c
}

func readMethod(c *cobra.Command, args []string, faultName string) (m suite.Method, err error) {
	fault, ok := faultsByName[faultName]
	switch {
	case !ok:
		return m, shell.Usagef(c, "--fault %s: want none, kill, pause or rolling", faultName)
	case fault != suite.Pause && c.Flags().Changed("pause"):
		return m, shell.Usagef(c, "--pause needs --fault pause")
	case fault == "" && c.Flags().Changed("fault-cmd"):
		return m, shell.Usagef(c, "--fault-cmd needs --fault")
	}
	if err := hosting.ValidateClass(args[0]); err != nil {
		return m, shell.Usagef(c, "%v; name a class without a key, since bench chooses the keys", err)
	}

	m = suite.Method{Class: args[0], Name: args[1], Fault: fault}
	if len(args) == 3 {
		if m.Arg, err = cli.ReadArgument(args[2], c.InOrStdin()); err != nil {
			return m, shell.Usagef(c, "%v", err)
		}
	}
	return m, nil
}
