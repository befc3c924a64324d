package devcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/devcmd/gen"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// NewGen returns the command gen.
func NewGen(a *shell.App) *cobra.Command {
	var o gen.Options
	c := &cobra.Command{
		Use:   "gen",
		Short: "Generate typed stubs for the classes of a Go package",
		Long: `Generate typed stubs for the classes of a Go package.

For a class Counter, NewCounterRef returns a CounterRef from a client or an
object's state. It has each callable method, and a StartNAME variant that does
not wait for the reply. CounterSender, CounterScheduler and CounterSteps offer
the same methods as messages, schedules and flow steps.

By default, the command writes one file, such as counter_ref.go, for each class
defined with actor.Define, and prints the names of the files that changed. The
package need not compile yet, but its imports must. If one stub cannot be
generated, the command reports why, writes the others, and fails. If a class has
several releases, it uses the highest StateVersion, then the highest Version.

With --out in another directory, the stubs become a package of their own, with
copies of the types that they need. Its callers then link nothing that the classes
import, such as SQLite.

Add this line to the package:

    //go:generate go tool ringfence gen

Then ` + "`go generate`" + ` runs the command, once the module has the tool:

    go mod edit -tool github.com/ringfence/ringfence/cmd/ringfence
    go mod tidy`,
		Example: fmt.Sprintf(
			"  %s gen\n  %s gen --package ./shop --type Cart,Stock --out shop/refs.go\n"+
				"  %[1]s gen --package ./shop --out shopapi/refs.go", a.Name, a.Name,
		),
		Args: shell.Exactly(0),
	}
	fl := c.Flags()
	fl.StringVar(&o.Dir, "package", ".", "the package's directory")
	fl.StringSliceVar(
		&o.Types, "type", nil,
		"Go types of the classes, as their constructors return them (default: "+
			"all classes that the package defines)",
	)
	fl.StringVar(
		&o.Class, "class", "",
		"only the class with this name; needed with --type if the package does not "+
			"define the class and its name differs from the type's",
	)
	fl.StringVar(
		&o.Out, "out", "",
		"one file for all stubs, also in another package (default: CLASS_ref.go for each, "+
			"in lower case)",
	)
	c.RunE = func(c *cobra.Command, _ []string) error {
		changed, err := gen.Run(c.Context(), o)
		for _, name := range changed {
			if _, err := fmt.Fprintln(a.Out, name); err != nil {
				return err
			}
		}
		return err
	}
	return c
}
