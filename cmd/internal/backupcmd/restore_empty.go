package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/setupcmd/pods"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup"
)

// emptyFlags are the flags of a restore that runs before every start of a node.
type emptyFlags struct {
	on       bool
	pod, tls string
	peers    []string
	founders int
}

func (f *emptyFlags) add(c *cobra.Command) {
	fl := c.Flags()
	fl.BoolVar(&f.on, "if-empty", false,
		"do nothing and succeed if --data is not empty, or if there is no backup yet")
	fl.StringVar(&f.pod, "pod", "",
		"with --if-empty: this pod's `name` in its StatefulSet; only NAME-0 restores")
	fl.StringSliceVar(&f.peers, "peers", nil,
		"with --pod: the nodes' --listen `addresses`, or a name that resolves to all of them")
	fl.IntVar(&f.founders, "bootstrap-expect", 0,
		"with --pod: the `number` given to the nodes' --bootstrap-expect")
	shell.AddTLS(c, &f.tls)
}

func (f *emptyFlags) check(c *cobra.Command) error {
	given := c.Flags().Changed
	if !given("pod") && !given("peers") && !given("bootstrap-expect") && !given("tls") {
		return nil
	}
	if !f.on || f.pod == "" || f.founders < 1 {
		return shell.Usagef(c,
			"a pod needs all of --if-empty, --pod, --peers and --bootstrap-expect; "+
				"other restores take no --tls")
	}
	if _, ok := pods.ParseOrdinal(f.pod); !ok {
		return shell.Usagef(c, "--pod %q: want a name that ends in its number, such as shop-0",
			f.pod)
	}
	return shell.CheckAddrs(c, "--peers", f.peers)
}

// skippedRestore says why --if-empty has restored nothing.
type skippedRestore struct {
	Skipped string `json:"skipped"`
	Reason  string `json:"reason"`
}

func restoreIfEmpty(a *shell.App, c *cobra.Command, f *restoreFlags) error {
	state, err := store.InspectTarget(f.cfg.Data, f.cfg.Store)
	if err != nil {
		return err
	}
	if state == store.TargetStandby { // a reboot must not make the second site take over
		return fmt.Errorf("cannot restore into %s: it is a standby; to take over, run the command "+
			"without --if-empty", f.cfg.Data)
	}
	skip := func(code, reason string) error {
		if state == store.TargetUnfinished { // no node would start on it
			return fmt.Errorf("cannot finish the interrupted restore in %s: %s; if that is "+
				"right, empty the directory", f.cfg.Data, reason)
		} else if f.asJSON {
			return shell.WriteJSON(a.Out, skippedRestore{code, reason})
		}
		_, err := fmt.Fprintf(a.Out, "nothing was restored: %s\n", reason)
		return err
	}
	// The bucket comes last, so that its outage keeps no node from restarting or joining.
	if state == store.TargetUsed {
		return skip("not-empty", f.cfg.Data+" is not empty")
	}
	if f.ifEmpty.pod != "" {
		if step, err := awaitPeers(c.Context(), a, &f.ifEmpty); err != nil {
			return err
		} else if step == pods.Join {
			return skip("joins", f.ifEmpty.pod+" gets its data from the other nodes")
		}
	}
	if err := f.openSource(c); err != nil {
		return err
	}
	if err := checkUnused(c.Context(), f); err != nil {
		return err
	}
	// Only the latest cluster can be replaced. So once it has been, a forgotten --at fails here,
	// instead of restoring the old state again.
	if f.cfg.Cluster == "" && (f.at == "" || f.cfg.Replace) && len(f.cfg.Survivors) == 0 {
		choice, err := backup.ChooseLatest(c.Context(), f.cfg.Bucket)
		url := f.cfg.Bucket.String()
		if errors.Is(err, backup.ErrUnused) && f.at == "" {
			if err := checkMounted(url); err != nil {
				return err
			}
			return skip("no-backup", "there is no backup in "+url)
		} else if err != nil {
			return err
		}
		f.cfg.Cluster, f.notes = choice.Only(), choice.Notes()
	}
	return runRestore(a, c, f)
}

// checkUnused refuses an --at that a start script has kept from an earlier recovery. It would
// silently discard all that was written since.
func checkUnused(ctx context.Context, f *restoreFlags) error {
	if f.at == "" || f.cfg.At.IsEnd() {
		return nil
	}
	id, err := backup.FindRestoredAt(ctx, f.cfg.Bucket, f.cfg.Cluster, f.cfg.At)
	if id == "" {
		return err
	}
	return fmt.Errorf("cannot restore --at %s: an earlier recovery has used it for cluster %s, and "+
		"the writes since would be lost; to restore the latest data, remove --at and the flags "+
		"that came with it; to go back once more, restore without --if-empty, or choose another "+
		"restore point with --cluster and --at, such as that cluster's first in `backup list`",
		f.at, id)
}

// checkMounted refuses a directory that does not exist, which a bucket lists as empty.
func checkMounted(url string) error {
	if !filepath.IsAbs(url) {
		return nil
	}
	if _, err := os.Stat(url); err != nil {
		return fmt.Errorf("cannot tell whether there is a backup: %w; mount the directory, or "+
			"create it for a first install", err)
	}
	return nil
}

func awaitPeers(ctx context.Context, a *shell.App, f *emptyFlags) (pods.Step, error) {
	p := pods.Peers{Addrs: f.peers, TLS: f.tls, Founders: f.founders}
	ordinal, _ := pods.ParseOrdinal(f.pod) // check has tried it
	return p.Await(ctx, a, ordinal)
}
