package statuscmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/profile"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

type profileFlags struct {
	shell.ClientFlags
	duration time.Duration
	out      string
	asJSON   bool
}

// NewProfile returns the command profile.
func NewProfile(a *shell.App) *cobra.Command {
	var f profileFlags
	c := &cobra.Command{
		Use:   "profile [NODE]",
		Short: "Take a CPU and a heap profile of a running node",
		Long: `Take a CPU and a heap profile of a running node, and write them to two files for
"go tool pprof". The node keeps serving. This needs the role admin.

NODE is an ID from "status". The default is the first --server that answers.`,
		Args: shell.Between(0, 1),
		RunE: func(c *cobra.Command, args []string) error { return f.run(a, c, args) },
	}

	f.AddServers(c)
	c.Flags().DurationVar(&f.duration, "duration", 10*time.Second,
		fmt.Sprint("how long to sample the CPU, at most ", profile.MaxDuration))
	c.Flags().StringVar(&f.out, "out", ".", "`directory` for the two files")
	c.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
	return c
}

func (f *profileFlags) check(c *cobra.Command, args []string) error {
	if f.duration <= 0 || f.duration > profile.MaxDuration {
		return shell.Usagef(c, "--duration %v: want above 0, and at most %v", f.duration,
			profile.MaxDuration)
	}
	if f.out == "" {
		return shell.Usagef(c, "--out: want a directory")
	}
	if len(args) > 0 {
		if _, err := admin.NodeRequest(args[0]); err != nil {
			return shell.Usagef(c, "%v", err)
		}
	}
	return nil
}

func (f *profileFlags) run(a *shell.App, c *cobra.Command, args []string) error {
	if err := f.check(c, args); err != nil {
		return err
	}

	f.Timeout = f.duration + 30*time.Second
	ctx, cl, done, err := f.Dial(c, client.Options{})
	if err != nil {
		return err
	}
	defer done()

	target, err := f.chooseNode(ctx, cl, args)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(f.out, 0o700); err != nil {
		return fmt.Errorf("cannot use --out: %w", err)
	}

	stop := a.ShowWaiting(fmt.Sprintf("profiling node %s for %v", target, f.duration))
	r, err := requestProfile(ctx, cl, target, f.duration)
	stop()
	if err != nil {
		return fmt.Errorf("cannot take a profile: %w", err)
	}
	return f.save(a, r)
}

// chooseNode returns the ID or the address of the node to profile.
func (f *profileFlags) chooseNode(ctx context.Context, cl *client.Client,
	args []string) (string, error) {
	switch {
	case len(args) > 0:
		return args[0], nil
	case len(f.Servers) == 1: // a node in trouble may not get to its status
		return f.Servers[0], nil
	}

	self, err := ops.At(cl, f.Servers...).Self(ctx)
	if err != nil {
		return "", err
	}
	return self.ID, nil
}

func requestProfile(ctx context.Context, cl *client.Client, target string,
	d time.Duration) (*profile.Result, error) {
	body, err := msgpack.Marshal(profile.Query{Duration: d})
	if err != nil {
		return nil, err
	}

	ctx = transport.WithAttemptTimeout(ctx, transport.MaxAttemptTimeout)
	body, err = cl.Request(ctx, target, profile.Request, body)
	if err != nil {
		return nil, err
	}

	r := new(profile.Result)
	return r, transport.DecodeBody(body, r)
}

// save writes the profiles, and prints their paths.
func (f *profileFlags) save(a *shell.App, r *profile.Result) error {
	base := filepath.Join(f.out, r.Node.String()+time.Now().UTC().Format("-20060102-150405"))
	cpu, heap := base+"-cpu.pprof", base+"-heap.pprof"
	err := errors.Join(os.WriteFile(cpu, r.CPU, 0o600), os.WriteFile(heap, r.Heap, 0o600))
	if err != nil {
		return fmt.Errorf("cannot save the profiles: %w; choose another --out", err)
	}

	if f.asJSON {
		return shell.WriteJSON(a.Out,
			map[string]string{"node": r.Node.String(), "cpu": cpu, "heap": heap})
	}
	_, err = fmt.Fprintf(a.Out, "%s\n%s\n", cpu, heap)
	return err
}
