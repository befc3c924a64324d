package shell

import (
	"fmt"
	"os/exec"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// NodeJSFlag is --nodejs.
type NodeJSFlag struct{ Path string }

func (f *NodeJSFlag) Add(c *cobra.Command) {
	c.Flags().StringVar(&f.Path, "nodejs", "",
		"`path` of the Node.js that runs Workers on V8 (default: node on the PATH)")
}

// Check tries the program if the flag is given, and makes its path absolute.
func (f *NodeJSFlag) Check(c *cobra.Command) error {
	switch {
	case !c.Flags().Changed("nodejs"):
		return nil
	case f.Path == "":
		return Usagef(c, "--nodejs is empty")
	case hook.Workers == nil:
		return fmt.Errorf("--nodejs: %w", hook.ErrNotLinked)
	}
	if found, err := exec.LookPath(f.Path); err == nil { // otherwise CheckNodeJS has the advice
		if f.Path, err = filepath.Abs(found); err != nil {
			return err
		}
	}
	if err := hook.Workers.CheckNodeJS(f.Path); err != nil {
		return Usagef(c, "--nodejs %s: %v", cli.Shown(f.Path), err)
	}
	return nil
}

// Args returns the flag for a node that the command starts.
func (f *NodeJSFlag) Args() []string {
	if f.Path == "" {
		return nil
	}
	return []string{"--nodejs", f.Path}
}

// EngineFlags are --engine and --nodejs.
type EngineFlags struct {
	NodeJSFlag
	Engine program.Engine
}

func (f *EngineFlags) Add(c *cobra.Command) {
	c.Flags().StringVar((*string)(&f.Engine), "engine", "",
		"JavaScript `engine`: quickjs, or v8 for CPU-heavy code (default: unchanged, or quickjs)")
	f.NodeJSFlag.Add(c)
}

func (f *EngineFlags) Check(c *cobra.Command) error {
	if c.Flags().Changed("engine") && (f.Engine == "" || plan.CheckEngine(f.Engine) != nil) {
		return Usagef(c, "--engine %s: want quickjs or v8", cli.Shown(string(f.Engine)))
	}
	return f.NodeJSFlag.Check(c)
}

// Apply passes the flags on to the build of a project.
func (f *EngineFlags) Apply(p *hook.Project) { p.Engine, p.NodeJS = f.Engine, f.Path }
