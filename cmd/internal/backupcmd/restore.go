package backupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/restore"
)

type restoreFlags struct {
	cfg      restore.Config
	from, at string
	keys     *keyFiles
	asJSON   bool
	yes      bool
	ifEmpty  emptyFlags
	follow   standbyFlags
	notes    []string // about the choice of the cluster
}

// NewRestore returns the command restore.
func NewRestore(a *shell.App) *cobra.Command {
	var f restoreFlags
	c := &cobra.Command{
		Use:   "restore",
		Short: "Recover a cluster from a backup or surviving data directories",
		Long: `Recover a cluster from a backup or surviving data directories.

The command restores into an empty directory. Start a node on it, and join the
other nodes with empty directories. The result is a new cluster with its own ID.

A cluster restored with --from replaces the old one: once it writes to the same
backup, the old nodes exit, and refuse to start again. If the old cluster has
written within about a minute, or the source is an archive, the command asks
first, unless you pass --yes. Stop the old nodes before you start the new one:
they need up to 20 seconds to notice, and meanwhile both fire the same alarms.
To check a recovery before its work runs, pass --hold --replace. For a copy or a
restore test, pass --hold alone, and start the node without --backup.

With --follow, the command is a standby, and applies each new restore point. To
take over, stop it, and repeat it without --follow. That takes seconds. If the
backup is lost too, add --offline.

--from uses the backup's latest restore point, or the one selected by --at.
--survivors reads the most complete replica of each shard from the directories
of stopped nodes, without modifying them. With both, a shard comes from the
backup if that is more recent. The command reports possible data loss. Tokens
and certificates that the latest restore point has revoked stay revoked.

With --if-empty, it can run before every start of a node, for example as an init
container. If several nodes do this, add --pod, --peers and --bootstrap-expect;
otherwise each forms a separate cluster.`,
		Example: fmt.Sprintf("  %[1]s restore --data new --from /mnt/backup --at 10m\n"+
			"  %[1]s restore --data new --survivors /var/lib/ringfence\n"+
			"  %[1]s restore --data new --from /mnt/backup --follow", a.Name),
		Args: shell.Exactly(0),
	}
	f.keys = addKeyFlag(c)
	f.ifEmpty.add(c)
	f.follow.add(c)
	fl := c.Flags()
	fl.StringVar(&f.cfg.Data, "data", "", "empty or new `directory` to restore into (required)")
	fl.StringVar(&f.from, "from", "", "`URL` of the backup, as given to --backup")
	fl.StringVar(&f.cfg.Cluster, "cluster", "",
		"`ID` of the old cluster, if the backup contains several")
	fl.StringVar(&f.at, "at", "",
		"`when`: a restore point's name, an RFC 3339 time, 10m for ten minutes ago, or end "+
			"(default: the latest restore point)")
	fl.StringSliceVar(&f.cfg.Survivors, "survivors", nil,
		"data `directories` of stopped nodes of the old cluster")
	fl.IntVar(&f.cfg.Shards, "shards", 0, "number of shards (default: as in the old cluster)")
	fl.IntVar(&f.cfg.Replicas, "replicas", 0, "replicas per shard (default: as in the old cluster)")
	fl.StringVar(&f.cfg.Timing, "timing", "", "lan or slow (default: as in the old cluster)")
	fl.BoolVar(&f.cfg.Hold, "hold", false,
		"hold all alarms, schedules, messages, flows and expiries until resume")
	fl.BoolVar(&f.cfg.NoAlarms, "no-alarms", false,
		"discard all alarms, schedules, pending messages and expiries; --hold keeps them")
	fl.BoolVar(&f.cfg.AllowMissing, "allow-missing", false,
		"continue even if no replica of a shard survives; its objects are then empty")
	fl.BoolVar(&f.cfg.Replace, "replace", false,
		"make the old cluster stand down once the new one writes to the same backup "+
			"(default: with --from or --offline, unless --hold or --if-empty)")
	fl.BoolVar(&f.yes, "yes", false,
		"replace the old cluster without asking, even if it may be running")
	fl.BoolVar(&f.cfg.Offline, "offline", false,
		"finish a standby at its current restore point, without reading the backup")
	fl.BoolVar(&f.cfg.DryRun, "dry-run", false, "print the report without writing anything")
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
			return restoreIfEmpty(a, c, &f)
		}
		if err := f.openSource(c); err != nil {
			return err
		}
		return runRestore(a, c, &f)
	}
	return c
}

// check checks the flags, and completes the configuration.
func (f *restoreFlags) check(c *cobra.Command) (err error) {
	cfg, given := &f.cfg, c.Flags().Changed
	switch {
	case cfg.Data == "":
		return shell.Usagef(c, "--data is required: the empty directory to fill")
	case cfg.Replace && f.ifEmpty.on && (f.ifEmpty.pod == "" || f.at == ""):
		// A pod knows that all its peers are empty, and a person has chosen its restore point.
		return shell.Usagef(c, "--replace and --if-empty: only a person may retire a cluster, not a "+
			"start script; a pod may do so with --at")
	case cfg.Offline && (f.at != "" || f.ifEmpty.on):
		return shell.Usagef(c, "--offline excludes --at and --if-empty: a standby has one restore point")
	case f.from == "" && len(cfg.Survivors) == 0 && !cfg.Offline:
		return shell.Usagef(c, "want --from URL, --survivors DIR, or both")
	case f.at != "" && len(cfg.Survivors) > 0:
		return shell.Usagef(c, "--at and --survivors: survivors have only their last state; for "+
			"a restore point, use --from alone")
	case given(keyFlag) && f.from == "" && !cfg.Offline:
		return shell.Usagef(c, "--%s needs --from", keyFlag)
	case given("shards") && (cfg.Shards < 1 || cfg.Shards > ring.MaxShards):
		return shell.Usagef(c, "--shards %d: want 1 to %d", cfg.Shards, ring.MaxShards)
	case given("replicas") && (cfg.Replicas < 1 || cfg.Replicas > ring.MaxReplicas):
		return shell.Usagef(c, "--replicas %d: want 1 to %d", cfg.Replicas, ring.MaxReplicas)
	case given("timing") && cfg.Timing != "lan" && cfg.Timing != "slow":
		return shell.Usagef(c, "--timing %s: want lan or slow", cfg.Timing)
	}
	if cfg.At, err = backup.ParseWhen(f.at, time.Now()); err != nil {
		return shell.Usagef(c, "--at: %v", err)
	}

	// Otherwise both clusters would fire the same alarms. A held copy fires none, a standby serves
	// nothing yet, and a start script must not retire a cluster.
	if !given("replace") && (f.from != "" || cfg.Offline) {
		cfg.Replace = !cfg.Hold && !f.follow.on && !f.ifEmpty.on
	}
	return cmp.Or(f.follow.check(c), f.ifEmpty.check(c))
}

// openSource opens the bucket of --from.
func (f *restoreFlags) openSource(c *cobra.Command) (err error) {
	if f.from != "" && !f.cfg.Offline {
		if _, err := readKeyFlag(c); err != nil {
			return err
		}
		if f.cfg.Bucket, err = openBucket(c, f.from); err != nil {
			return shell.Usagef(c, "--from: %v", err)
		}
	}
	return nil
}

func runRestore(a *shell.App, c *cobra.Command, f *restoreFlags) error {
	log, err := a.Logger(c)
	if err != nil {
		return err
	}
	// The report names damaged copies, so Pebble's lines about them are only for those who ask.
	f.cfg.Store.Logger = log
	if !c.Flags().Changed("log-level") {
		f.cfg.Store.Logger = slog.New(slog.DiscardHandler)
	}
	f.cfg.Store.Fatal = func(msg string) { // the process ends when this returns
		a.NewProgress().Say("ringfence: cannot restore: %s; no node starts on it until you repeat "+
			"this", msg)
	}
	if f.follow.on {
		return runStandby(c.Context(), a, f)
	}

	step := a.ShowSteps("finding what to restore")
	f.cfg.Progress = func(what string, done, total int64) { step.SetShare(what, done, total) }
	if !f.yes {
		f.cfg.Confirm = func(doubt string) error {
			step.Stop() // it would overwrite the question
			defer func() { step = a.ShowSteps("restoring") }()
			return confirmReplace(c, doubt)
		}
	}
	f.cfg.Carry = &restore.Carry{Key: tokens.StorageKey(), Merge: carryRevocations}
	r, err := restore.Run(c.Context(), f.cfg)
	step.Stop()
	if err == nil {
		r.Notes = slices.Concat(f.notes, r.Notes)
	}
	switch {
	case err != nil && c.Context().Err() != nil:
		return fmt.Errorf("the restore into %s was interrupted: repeat the command", f.cfg.Data)
	case err != nil:
		return err
	case f.asJSON:
		return shell.WriteJSON(a.Out, r)
	}
	return writeRestored(a, r, &f.cfg)
}

const stopFirst = "stop the old nodes, or both clusters fire the same alarms for up to 20 seconds"

func confirmReplace(c *cobra.Command, doubt string) error {
	err := shell.Confirm(c, fmt.Sprintf("%s. Its nodes will stop for good, and what they have "+
		"written since the restore point is lost. "+
		"Before you start the new cluster, %s. Replace it?", doubt, stopFirst),
		"nothing was restored; for a copy beside the old cluster, pass --hold")
	if _, ok := errors.AsType[*shell.UsageError](err); ok {
		return shell.Usagef(c, "cannot restore: %s, and the new cluster would stop it for good; "+
			"there is no terminal to confirm that: %s, and pass --yes to replace it; for a copy, "+
			"pass --hold without --replace", doubt, stopFirst)
	}
	return err
}
