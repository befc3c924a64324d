package deploycmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport/saved"
)

// NewSecret returns the command secret.
func NewSecret(a *shell.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "secret",
		Short: "Manage a Worker's secrets",
		Long: `Manage a Worker's secrets. Each change creates a deployment. These commands
never print a value, but secrets are not encrypted on disk, in an export with
--secrets, or in a backup without a key.

As after any deployment, a busy object keeps the old values until it is idle, by
default for at most 300 s. To end that at once, run rollback with the version
that is running.`,
		Example: fmt.Sprintf("  %s secret put API_KEY < key.txt", a.Name),
		Args:    cobra.ArbitraryArgs,
		RunE:    shell.NeedCommand,
	}
	c.AddCommand(secretPutCommand(a), secretBulkCommand(a), secretDeleteCommand(a),
		secretListCommand(a))
	return c
}

func secretPutCommand(a *shell.App) *cobra.Command {
	var f workerFlags
	c := &cobra.Command{
		Use:     "put NAME",
		Short:   "Set a secret from standard input, without trailing white space",
		Example: fmt.Sprintf("  %s secret put API_KEY < key.txt", a.Name),
		Args:    cobra.ArbitraryArgs,
	}
	f.addName(c)
	f.AddDeployPlace(c)
	f.addMessage(c)
	f.addPreview(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) != 1 || strings.Contains(args[0], "=") {
			return shell.Usagef(c,
				"give only the secret's name; its value comes from standard input")
		}
		if err := f.needName(c); err != nil {
			return err
		}
		value, err := readSecret(a, c)
		if err != nil {
			return fmt.Errorf("cannot read the secret: %w", err)
		}
		ctx, cl, done, err := f.dialFor(c)
		if err != nil {
			return err
		}
		defer done()
		result, err := deploy.PutSecret(ctx, cl, f.name, args[0], value, f.deployment())
		if err != nil {
			return showStack(a, err)
		}
		result.Classes = map[string]string{}
		return writeDeployed(a, "Set "+cli.OnLine(args[0])+" of "+f.name, result, &f)
	}
	return c
}

// readSecret reads standard input. A terminal does not show what is typed.
func readSecret(a *shell.App, c *cobra.Command) (string, error) {
	b, err := shell.ReadHidden(a, c, "Value: ", 4*plan.MaxVariables+8) // as UTF-32
	if err != nil {
		return "", err
	}
	return secretText(b)
}

// secretText returns the value in what a file or a pipe had. No error shows a part of it.
func secretText(b []byte) (string, error) {
	if len(b) > 4*plan.MaxVariables {
		return "", fmt.Errorf("it has more than %d KiB", plan.MaxVariables>>10)
	}
	b, err := saved.ToUTF8(b)
	if err != nil {
		return "", errors.New("it is not UTF-8; save text as UTF-8, and encode other data with " +
			"base64")
	}

	// cmd.exe's `echo abc |` sends the space too, and no command would ever show it.
	value := strings.TrimRightFunc(string(b), unicode.IsSpace)
	if value == "" {
		return "", errors.New("standard input is empty; to remove a secret, use secret delete")
	}
	return value, nil
}

func secretDeleteCommand(a *shell.App) *cobra.Command {
	var f workerFlags
	c := &cobra.Command{
		Use:     "delete NAME",
		Short:   "Delete a secret",
		Example: fmt.Sprintf("  %s secret delete API_KEY", a.Name),
		Args:    shell.Exactly(1),
	}
	f.addName(c)
	f.AddDeployPlace(c)
	f.addMessage(c)
	f.addPreview(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		ctx, cl, done, err := f.dialFor(c)
		if err != nil {
			return err
		}
		defer done()
		result, err := deploy.DeleteSecret(ctx, cl, f.name, args[0], f.deployment())
		if err != nil {
			return showStack(a, err)
		}
		result.Classes = map[string]string{}
		return writeDeployed(a, "Deleted "+cli.OnLine(args[0])+" of "+f.name, result, &f)
	}
	return c
}

func secretListCommand(a *shell.App) *cobra.Command {
	var f workerFlags
	c := &cobra.Command{
		Use:     "list",
		Short:   "List the names of the secrets",
		Example: fmt.Sprintf("  %s secret list --name chat", a.Name),
		Args:    shell.Exactly(0),
	}
	f.addName(c)
	f.AddDeployPlace(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		ctx, cl, done, err := f.dialFor(c)
		if err != nil {
			return err
		}
		defer done()
		table, _, err := deploy.List(ctx, cl)
		if err != nil {
			return err
		}
		w, err := workerOf(table, f.name)
		if err != nil {
			return err
		}
		for _, name := range w.Omitted {
			fmt.Fprintf(a.Err, "%s was imported without its value; set or delete it\n",
				cli.OnLine(name))
		}
		names := orEmpty(slices.Sorted(maps.Keys(w.Secrets)))
		if f.asJSON {
			return shell.WriteJSON(a.Out, map[string][]string{"secrets": names})
		}
		for _, name := range names {
			if _, err := fmt.Fprintln(a.Out, cli.OnLine(name)); err != nil {
				return err
			}
		}
		return nil
	}
	return c
}
