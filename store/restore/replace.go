package restore

import (
	"context"
	"fmt"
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
		r.note("warning: cluster %v has nodes of an earlier release, which do not stand down; "+
			"stop them yourself, and keep them from starting", source)
	}
	r.report.Replaces = true
	return nil
}

// declareInBucket is declare for a source in the bucket. If that has been replaced, its successor
// is the one that would run beside the new cluster.
func (r *run) declareInBucket(ctx context.Context, source ring.ClusterID,
	newest backup.Activity) error {
	successor, err := ring.ParseClusterID(r.report.Successor)
	if err != nil {
		return r.declare(source, &newest, newest.StandsDown)
	}

	if newest, err = backup.FindActivity(ctx, r.Bucket, successor); err != nil {
		r.note("warning: cannot read the backup of cluster %v, so it may not stand down: %v; stop "+
			"it yourself", successor, err)
		return r.declare(successor, nil, true)
	}
	return r.declare(successor, &newest, newest.StandsDown)
}

// declareOfRestore is declare for a restore that is not a standby.
func (r *run) declareOfRestore(ctx context.Context, source ring.ClusterID) error {
	if r.backup == nil {
		return r.declare(source, nil, true)
	}

	newest := r.backup.Activity()
	if r.Replace {
		if err := r.checkCurrent(ctx, source, newest.Written, true); err != nil {
			return err
		}
	}
	return r.declareInBucket(ctx, source, newest)
}

// warningTime bounds a search for newer data that can only end in a warning. Callers are waiting,
// and telling a held test from a recovery may read all its files.
const warningTime = 15 * time.Second

// checkCurrent refuses to leave newer data behind, unless the operator has chosen the source. The
// new cluster would serve old data, and perhaps beside the cluster that has the newer data. It
// also sets Report.Successor.
func (r *run) checkCurrent(ctx context.Context, source ring.ClusterID, point time.Time,
	isChosen bool) error {
	search := ctx
	if isChosen {
		var cancel context.CancelFunc
		search, cancel = context.WithTimeout(ctx, warningTime)
		defer cancel()
	}

	st, err := backup.FindStanding(search, r.Bucket, source, point, time.Time{})
	if st.Newer == "" && st.Branch != "" && !isChosen {
		// After an error, the note on the branch remains.
		if id, _ := backup.FindEndedRecovery(ctx, r.Bucket, source); id != "" {
			return fmt.Errorf("cannot finish the standby in %s: cluster %s has taken writes while "+
				"cluster %v was down, which has returned without them; give --cluster %[2]s for "+
				"those writes, or --cluster %[3]v for the ones since", r.Data, id, source)
		}
	}

	if r.Replace {
		r.report.Successor = st.Successor
	}

	switch {
	case st.Newer != "" && !isChosen:
		return fmt.Errorf("cannot finish the standby in %s: %s; give --cluster %s for the newer data, "+
			"or --cluster %v to leave it behind", r.Data, st.Reason, st.Newer, source)
	case st.Newer != "" && st.Newer == r.report.Successor:
		r.note("warning: cluster %v has been replaced, so the new cluster replaces its successor %s, "+
			"whose newer data is left behind", source, st.Newer)
	case st.Newer != "":
		r.note("warning: %s; the newer data is left behind, and cluster %s does not stand down, so "+
			"stop it yourself", st.Reason, st.Newer)
	case err != nil: // another cluster's files must not prevent a takeover
		r.note("warning: cannot tell whether another cluster has newer data: %v", err)
	case st.Branch != "":
		r.note("cluster %s was restored from this one, and has stopped earlier; if it was no test, "+
			"get its writes with restore --cluster %[1]s into another --data", st.Branch)
	}
	return context.Cause(ctx)
}
