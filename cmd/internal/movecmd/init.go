package movecmd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

func newInit(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "init", Args: shell.Exactly(0),
		Short: "Write dump.js into the project, and say which lines to add",
		Long: `Write dump.js beside the Worker's main module, and print the lines that the
Worker needs. With them it serves its data to "move download".`,
		Example: "  " + a.Name + " move init"}
	f := addFlags(c)
	force := c.Flags().Bool("force", false, "overwrite a dump.js that differs")

	c.RunE = func(*cobra.Command, []string) error {
		p, err := f.readProject()
		if err != nil {
			return err
		}
		path := filepath.Join(p.outline.SourceDir, "dump.js")
		if wd, err := os.Getwd(); err == nil {
			if short, err := filepath.Rel(wd, path); err == nil {
				path = short
			}
		}
		if err := writeScript(path, *force); err != nil {
			return fmt.Errorf("cannot write %s: %w", cli.Shown(path), err)
		}

		if f.asJSON {
			return shell.WriteJSON(a.Out, map[string]any{"file": path, "import": oldhome.ImportLine,
				"class": oldhome.ClassLines, "route": oldhome.RouteLine})
		}
		_, err = fmt.Fprint(a.Out, adviseLines(a.Name, path, p))
		return err
	}
	return c
}

// earlierScripts has the SHA-256 of the dump.js of 0.5.0 and of 0.7.0, without its last line break.
// Nobody's work is in those files, so replacing them needs no --force.
var earlierScripts = []string{
	"cf75b289a224691488dcd6b789edbea8699bf8d1cfffca2401683079f7c13d84",
	"7c08559e75242d1877a974f3b75eadee82086ddb89033d0fec8d0543e1de1273",
}

func writeScript(path string, force bool) error {
	old, err := os.ReadFile(path)
	switch text := strings.ReplaceAll(string(old), "\r\n", "\n"); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case strings.TrimSpace(text) == strings.TrimSpace(oldhome.Script):
		return nil
	case slices.Contains(earlierScripts,
		fmt.Sprintf("%x", sha256.Sum256([]byte(strings.TrimSpace(text))))):
	case !force:
		return errors.New("it exists and differs; pass --force to overwrite it")
	}
	return os.WriteFile(path, []byte(oldhome.Script), 0o666)
}

func adviseLines(program, path string, p *project) string {
	indent := func(lines string) string { return "    " + strings.ReplaceAll(lines, "\n", "\n    ") }
	var out strings.Builder
	fmt.Fprintf(&out, "Wrote %s. Import it:\n\n%s\n\n", cli.Shown(path), indent(oldhome.ImportLine))
	if classes := p.names(movedir.Class); len(classes) > 0 {
		fmt.Fprintf(&out, "Add these lines to %s, which must extend DurableObject:\n\n%s\n\n",
			cli.OnLine(joinWords(classes)), indent(oldhome.ClassLines))
		out.WriteString("A compatibility_date before 2024-04-03 also needs the flag rpc.\n\n")
	}
	fmt.Fprintf(&out, `Begin the Worker's fetch with this route:

%s

Set a long random secret with "npx wrangler secret put DUMP_TOKEN", and deploy to
Cloudflare. Do that early: each object notes its name when it is next used. Then run
"%s move download URL DIR" with the secret in DUMP_TOKEN.

%s
`, indent(oldhome.RouteLine), program, adviceRemove)
	return out.String()
}

const adviceRemove = "The route reads all data. When the move is done, delete the old Worker, " +
	"and remove dump.js and its lines from the project."
