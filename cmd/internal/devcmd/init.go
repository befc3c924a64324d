package devcmd

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/devcmd/scaffold"
	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
)

// NewInit returns the command init.
func NewInit(a *shell.App) *cobra.Command {
	var inGo, onlyKit, asJSON bool
	c := &cobra.Command{
		Use:   "init DIR",
		Short: "Create a starter project in JavaScript or Go",
		Long: `Create a project with one durable object class and a test, ready for "dev".
DIR must be new or empty, apart from .git, a README and a licence. The command
downloads nothing.

The default is a Workers project in JavaScript, which has no dependencies.

--test-kit only adds the test kit to an existing Workers project, or updates it.
A file that you have edited stays, and its new version is written beside it.

--go creates a Go module instead; run "go mod tidy" in it before you build. It
uses the clone or the version of Ringfence that this program was built from. To
use another clone, first run:

    go mod edit -replace ` + shell.Module + `=PATH`,
		Example: fmt.Sprintf("  %[1]s init hello\n  %[1]s init shop --go", a.Name),
		Args:    shell.Exactly(1),
	}
	c.Flags().BoolVar(&inGo, "go", false, "create a Go program instead of a Workers project")
	c.Flags().BoolVar(&onlyKit, "test-kit", false,
		"add the test kit to an existing Workers project, or update it")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		if strings.TrimSpace(args[0]) == "" {
			return shell.Usagef(c, "DIR is empty: name a directory, or . for the current one")
		}
		dir := filepath.Clean(args[0])
		switch {
		case onlyKit && inGo:
			return shell.Usagef(c, "--test-kit excludes --go")
		case onlyKit:
			return writeKit(a, dir, asJSON)
		}

		kind, steps := scaffold.Worker, fmt.Sprintf(workerSteps, findWorkersCommand())
		from := scaffold.FindSource(shell.ThisVersion().Module)
		if inGo {
			kind, steps = scaffold.Go, goSteps
			if from == (scaffold.Source{}) {
				steps = replaceStep + steps
			}
		}
		if system.CheckServer("dev") != nil {
			steps += "\nOn Windows, dev needs WSL. Commands that use a running cluster do not.\n"
		}
		files, err := scaffold.Write(dir, kind, from)
		if err != nil {
			return fmt.Errorf("cannot create a project in %s: %w; choose a new or empty directory",
				cli.Shown(dir), err)
		}
		if asJSON {
			return shell.WriteJSON(a.Out, map[string]any{"dir": dir, "files": files})
		}
		_, err = fmt.Fprintf(a.Out, "Created in %[1]s:\n  %[2]s\n\nTo run it:\n  cd %[1]s\n%[3]s",
			shell.QuotePath(dir), strings.Join(files, "\n  "), steps)
		return err
	}
	return c
}

func writeKit(a *shell.App, dir string, asJSON bool) error {
	files, kept, err := scaffold.WriteKit(dir)
	if err != nil {
		return fmt.Errorf("cannot write the test kit to %s: %w", cli.Shown(dir), err)
	}
	if asJSON {
		return shell.WriteJSON(a.Out, map[string]any{"dir": dir, "files": files, "kept": kept})
	}

	text := fmt.Sprintf("Wrote in %s:\n  %s\n", shell.QuotePath(dir), strings.Join(files, "\n  "))
	for _, name := range kept {
		text += fmt.Sprintf("\n%s has your edits, and is unchanged. Merge %s into it, or import "+
			"that file instead.\n", name, scaffold.NewName(name))
	}
	_, err = fmt.Fprint(a.Out, text)
	return err
}

const workerSteps = `  %s dev

From another terminal:
  curl -X POST localhost:7423/home
`

// replaceStep comes first if the program knows neither its clone nor its module's version.
const replaceStep = "  go mod edit -replace " + shell.Module + "=PATH   # of your clone\n"

const goSteps = `  go mod tidy
  go test
  go run . dev

From another terminal, in that directory:
  go run . call Visits/home Add 1
`

// findWorkersCommand returns the command that runs a Workers project. Unlike the result of
// invocation, it must still work after a change of directory.
func findWorkersCommand() string {
	if !isOnUsersPath("ringfence") && hook.Workers != nil && !nodecmd.UnderGoRun() {
		if exe, err := os.Executable(); err == nil {
			return shell.QuotePath(exe)
		}
	}
	return "ringfence"
}

// isOnUsersPath reports whether the user's shell will find a command. npx and npm scripts add
// node_modules/.bin to PATH only for the process that they start.
func isOnUsersPath(name string) bool {
	path, err := exec.LookPath(name)
	dir := filepath.ToSlash(filepath.Dir(path))
	return err == nil && !strings.HasSuffix(dir, "/node_modules/.bin")
}
