package backupcmd

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/duration"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// Flags are the flags of `node` and `up` for the continuous backup.
type Flags struct {
	url   string
	every time.Duration
	keep  days
	keys  *keyFiles

	ignored []string // successors
}

func (f *Flags) Add(c *cobra.Command) {
	f.keep, f.keys = days(wiring.DefaultBackupKeep), addKeyFlag(c)
	c.Flags().StringVar(&f.url, "backup", "", "`URL` of the continuous backup, the same on all "+
		"nodes: a shared directory, s3://BUCKET/PREFIX?endpoint=HOST&region=REGION, or none")
	c.Flag(keyFlag).Usage += "; required for S3, where none means no encryption"
	c.Flags().DurationVar(&f.every, "backup-every", wiring.DefaultBackupEvery,
		"interval between restore points")
	c.Flags().Var(&f.keep, "backup-keep",
		"retention `time` for restore points, such as 36h or 30d; 0 keeps them forever")
	if c.Name() == "node" {
		c.Flags().StringSliceVar(&f.ignored, "ignore-successor", nil,
			"keep running although the cluster with this `ID` was restored to replace this one")
	}
}

func (f *Flags) Check(c *cobra.Command) error {
	if f.url == backup.None {
		return nil
	} else if f.url == "" {
		for _, name := range []string{"backup-every", "backup-keep", keyFlag} {
			if c.Flags().Changed(name) && c.Flag(name).Value.String() != backup.None {
				return shell.Usagef(c, "--%s needs --backup", name)
			}
		}
		return nil
	}
	if f.every <= 0 {
		return shell.Usagef(c, "--backup-every %v: want a duration above 0, such as 2s", f.every)
	}
	b, err := bucket.Open(f.url)
	if err != nil {
		return shell.Usagef(c, "--backup: %v", err)
	}
	if err := backup.RequireKey(b, f.keys.paths); err != nil {
		return shell.Usagef(c, "%v", err)
	}
	return nil
}

func (f *Flags) Configure(cfg *node.Config) {
	cfg.IgnoreSuccessors = f.ignored
	if f.url == "" {
		return
	}
	cfg.Backup, cfg.BackupEvery, cfg.BackupKeep = f.url, f.every, time.Duration(f.keep)
	cfg.BackupKeyFiles = f.keys.paths
	if f.keep == 0 {
		cfg.BackupKeep = -1 // 0 means the default
	}
}

// Args returns the flags for the nodes of `up`.
func (f *Flags) Args() []string {
	if f.url == "" {
		return nil
	}
	args := []string{"--backup=" + f.url, "--backup-every=" + f.every.String(),
		"--backup-keep=" + f.keep.String()}
	for _, path := range f.keys.paths {
		args = append(args, "--"+keyFlag+"="+path)
	}
	return args
}

// days is how long a backup is kept. Unlike the other flags it refuses a number without a unit:
// whoever writes 30 means days, and as seconds it would delete their backup.
type days time.Duration

func (d *days) Set(s string) error {
	v, err := duration.Parse(s)
	if errors.Is(err, duration.ErrMonths) {
		return err
	}
	if err != nil || v < 0 {
		return errors.New("want a time with its unit, such as 36h or 30d, or 0 to delete nothing")
	}
	*d = days(v)
	return nil
}

func (d *days) String() string { return health.Days(time.Duration(*d)) }

func (*days) Type() string { return "days" }
