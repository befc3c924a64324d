package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
)

// aliveTime is how lately a cluster has written if it may still run. An idle one writes a file in
// the first round after a minute. A longer interval is added.
const aliveTime = time.Minute + 3*time.Second

// declare records that the new cluster replaces its source, if that is wanted and confirmed. newest
// is nil if the bucket cannot tell whether the source runs.
func (r *run) declare(source ring.ClusterID, newest *backup.Activity, standsDown bool) error {
	if !r.Replace {
		return nil
	}

	doubt := ""
	switch {
	case newest == nil || newest.IsCopy:
		doubt = fmt.Sprintf("cluster %v may still be running", source)
	case time.Since(newest.Written) < aliveTime+newest.Every:
		doubt = fmt.Sprintf("cluster %v has written to its backup %v ago", source,
			max(time.Since(newest.Written), 0).Round(time.Second))
	default:
		r.report.quietFrom, r.report.quietTo = newest.Written.UnixMilli(), newest.Read.UnixMilli()
	}
	if doubt != "" && !r.DryRun && r.Confirm != nil {
		if err := r.Confirm(doubt); err != nil {
			return err
		}
	}

	if !standsDown {
		r.note("warning: cluster %v has nodes of an earlier release, which ignore --replace; "+
			"stop them yourself, and keep them from starting", source)
	}
	r.report.Replaces = true
	return nil
}

// declareOfRestore is declare for a restore that is not a standby.
func (r *run) declareOfRestore(source ring.ClusterID) error {
	if r.backup == nil {
		return r.declare(source, nil, true)
	}
	newest := r.backup.Activity()
	return r.declare(source, &newest, newest.StandsDown)
}

// checkSuccessors refuses a standby that was left behind when another site took over. It has old
// data, and would run beside that site's cluster.
func (r *run) checkSuccessors(ctx context.Context, source ring.ClusterID) error {
	lookout := backup.Lookout{Bucket: r.Bucket, Source: source,
		Wants: func(o backup.Origin) bool { return o.Replaces }}
	// Another cluster's files must not delay a takeover.
	heirs, _ := lookout.FindHeirs(backup.WithoutRetries(ctx))
	heirs = slices.DeleteFunc(heirs, func(h backup.Heir) bool {
		why, _ := lookout.CheckHeir(backup.WithoutRetries(ctx), h)
		return why != ""
	})
	if len(heirs) == 0 || r.Cluster != "" {
		return nil
	}
	return fmt.Errorf("cannot finish the standby in %s: its cluster %v has been replaced by %v; "+
		"give --cluster with the ID of the one that you want", r.Data, source, heirs[0].Cluster)
}
