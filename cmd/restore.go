package cmd

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/restore"
)

type restoreFlags struct {
	cfg      restore.Config
	from, at string
	asJSON   bool
	ifEmpty  emptyFlags
}

func (a *app) restoreCommand() *cobra.Command {
	var f restoreFlags
	c := &cobra.Command{
		Use:   "restore",
		Short: "Make a new cluster from a backup, or from the directories that are left",
		Long: `Make a new cluster from a backup, or from the directories that are left.

The command fills an empty directory. Start a node on it, and let the others join with empty
directories. The new cluster has an ID of its own; the old one is neither stopped nor changed.

With --from it restores a moment of the backup: the newest, or that of --at. With --survivors it
takes each shard from the best copy in the directories of stopped nodes, which it only reads. With
both, it takes a shard from the backup if that has more. It reports what may be lost.

With --if-empty it can run before every start of a node, as an init container. If several nodes do
that, add --pod, --peers and --bootstrap-expect: otherwise each founds a cluster of its own.

See cmd/docs/restore.md.`,
		Example: fmt.Sprintf("  %[1]s restore --data new --from /mnt/backup --at 10m\n"+
			"  %[1]s restore --data new --survivors /var/lib/ringfence", a.name),
		Args: exactly(0),
	}
	addKeyFlag(c)
	f.ifEmpty.add(c)
	fl := c.Flags()
	fl.StringVar(&f.cfg.Data, "data", "", "the empty or new `directory` to fill (required)")
	fl.StringVar(&f.from, "from", "", "`URL` of the backup, as the nodes have it in --backup")
	fl.StringVar(&f.cfg.Cluster, "cluster", "", "`ID` of the old cluster, if the URL has several")
	fl.StringVar(&f.at, "at", "", "`when`: a moment's name, a time in RFC 3339, 10m for ten "+
		"minutes ago, or end (default: the newest moment)")
	fl.StringSliceVar(&f.cfg.Survivors, "survivors", nil,
		"data `directories` of stopped nodes of the old cluster")
	fl.IntVar(&f.cfg.Shards, "shards", 0, "shards of the new cluster (default: as in the old one)")
	fl.IntVar(&f.cfg.Replicas, "replicas", 0, "copies of each shard (default: as in the old one)")
	fl.StringVar(&f.cfg.Timing, "timing", "", "lan or slow (default: as in the old one)")
	fl.BoolVar(&f.cfg.Hold, "hold", false,
		"hold all alarms, schedules, messages, flows and expiries until resume")
	fl.BoolVar(&f.cfg.NoAlarms, "no-alarms", false,
		"drop all alarms, schedules, waiting messages and expiries; --hold keeps them")
	fl.BoolVar(&f.cfg.AllowMissing, "allow-missing", false,
		"go on if a shard has no copy; its objects are then empty")
	fl.BoolVar(&f.cfg.DryRun, "dry-run", false, "read and report, but write nothing")
	fl.BoolVar(&f.asJSON, "json", false, "print JSON")
	// This fails only for an unknown flag.
	_ = c.RegisterFlagCompletionFunc("cluster",
		func(c *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
			return completeCluster(c, []string{f.from}, typed)
		})
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := f.check(c); err != nil {
			return err
		}
		if f.ifEmpty.on {
			return a.restoreIfEmpty(c, &f)
		}
		if err := f.openSource(c); err != nil {
			return err
		}
		return a.restore(c, &f)
	}
	return c
}

// check checks the flags, and completes the configuration.
func (f *restoreFlags) check(c *cobra.Command) (err error) {
	cfg, given := &f.cfg, c.Flags().Changed
	switch {
	case cfg.Data == "":
		return usagef(c, "--data is required: the empty directory to fill")
	case f.from == "" && len(cfg.Survivors) == 0:
		return usagef(c, "want --from URL, --survivors DIR, or both")
	case f.at != "" && len(cfg.Survivors) > 0:
		return usagef(c, "--at and --survivors: survivors have only their last state; "+
			"for a moment, use --from alone")
	case given(keyFlag) && f.from == "":
		return usagef(c, "--%s needs --from", keyFlag)
	case given("shards") && (cfg.Shards < 1 || cfg.Shards > ring.MaxShards):
		return usagef(c, "--shards %d: want 1 to %d", cfg.Shards, ring.MaxShards)
	case given("replicas") && (cfg.Replicas < 1 || cfg.Replicas > ring.MaxReplicas):
		return usagef(c, "--replicas %d: want 1 to %d", cfg.Replicas, ring.MaxReplicas)
	case given("timing") && cfg.Timing != "lan" && cfg.Timing != "slow":
		return usagef(c, "--timing %s: want lan or slow", cfg.Timing)
	}
	if cfg.At, err = backup.ParseWhen(f.at, time.Now()); err != nil {
		return usagef(c, "--at: %v", err)
	}
	return f.ifEmpty.check(c)
}

// openSource opens the bucket of --from.
func (f *restoreFlags) openSource(c *cobra.Command) (err error) {
	if f.from != "" {
		if _, err := readKeyFlag(c); err != nil {
			return err
		}
		if f.cfg.Bucket, err = openBucket(c, f.from); err != nil {
			return usagef(c, "--from: %v", err)
		}
	}
	return nil
}

func (a *app) restore(c *cobra.Command, f *restoreFlags) error {
	log, err := a.logger(c)
	if err != nil {
		return err
	}
	// The report names damaged copies, so Pebble's lines about them are only for those who ask.
	if f.cfg.Store.Logger = log; !c.Flags().Changed("log-level") {
		f.cfg.Store.Logger = slog.New(slog.DiscardHandler)
	}
	step := a.showSteps("finding what to restore")
	f.cfg.Progress = step.setShare
	f.cfg.Store.Fatal = func(msg string) { // the process ends when this returns
		step.say("ringfence: cannot restore: %s; no node starts on it until you repeat this", msg)
	}
	r, err := restore.Run(c.Context(), f.cfg)
	step.stop()
	switch {
	case err != nil && c.Context().Err() != nil:
		return fmt.Errorf("the restore into %s was interrupted: repeat the command", f.cfg.Data)
	case err != nil:
		return err
	case f.asJSON:
		return writeJSON(a.out, r)
	}
	return a.writeRestored(r, &f.cfg)
}
