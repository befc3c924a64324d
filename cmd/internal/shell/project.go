package shell

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
)

// AddProjectFlags adds the flags that choose a Workers project.
func AddProjectFlags(c *cobra.Command, p *hook.Project) {
	c.Flags().Var((*configFlag)(&p.Config), "config",
		"the Wrangler `file` (default: the nearest one)")
	c.Flags().StringVarP(&p.Env, "env", "e", "", "`name` of an environment in the Wrangler file")
}

// WorkerTime has room for an upload, and for both waits of a deployment.
const WorkerTime = 5 * time.Minute

// configFlag is --config. Wrangler runs a Worker for each one, so the last must not silently win.
type configFlag string

func (f *configFlag) String() string { return string(*f) }

func (f *configFlag) Type() string { return "string" }

func (f *configFlag) Set(file string) error {
	if *f != "" && string(*f) != file {
		return errors.New("only one --config is supported; run the command once for each Worker")
	}
	*f = configFlag(file)
	return nil
}

// AddPreviewFlag adds --name. An unset variable in a script must not select production, so an empty
// name is an error.
func AddPreviewFlag(c *cobra.Command, p *hook.Project, usage string) {
	c.Flags().Var((*previewFlag)(&p.Preview), "name", usage)
}

type previewFlag string

func (f *previewFlag) String() string { return string(*f) }

func (f *previewFlag) Type() string { return "string" }

func (f *previewFlag) Set(name string) error {
	if name == "" {
		return errors.New("the name is empty")
	}
	*f = previewFlag(name)
	return nil
}
