package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// A bucket charges for each request. So a look only lists the clusters, and a survey of their files
// follows when its result may have changed.
const (
	eagerTime        = 2 * time.Minute // after a cluster has appeared, each look is a survey
	surveyIfDoubtful = time.Minute
	surveyIfCurrent  = 10 * time.Minute
)

// sourceWatch notices that a command follows a cluster that is no longer current.
type sourceWatch struct {
	bucket bucket.Bucket
	every  time.Duration // between the command's rounds

	backup.Standing // as of the last survey

	point    time.Time // of the command's restore point
	moved    time.Time // when that last changed; zero if it is still the first
	clusters []ring.ClusterID
	changed  time.Time // when clusters last changed
	looked   time.Time
	surveyed time.Time
	said     string
}

// update takes the restore point that a round has reached, and brings the standing up to date.
func (w *sourceWatch) update(ctx context.Context, id ring.ClusterID, point time.Time) {
	if !w.point.IsZero() && !w.point.Equal(point) {
		w.moved = time.Now()
	}
	w.point = point
	if time.Since(w.looked) < max(w.every*3/2, time.Second) {
		return
	}
	w.looked = time.Now()

	ctx = backup.WithoutRetries(ctx)
	clusters, err := backup.Clusters(ctx, w.bucket)
	if err != nil {
		return // the rounds report an outage
	}
	if w.clusters != nil && !slices.Equal(clusters, w.clusters) {
		w.changed = time.Now()
	}
	w.clusters = clusters
	if !w.isSurveyDue() {
		return
	}

	// An error does not show that a newer cluster has gone.
	w.surveyed = time.Now()
	st, err := backup.FindStanding(ctx, w.bucket, id, point, w.moved)
	if st.IsClaimed && w.IsBehind {
		st.IsBehind = true // or a standby would be ready again in the middle of a takeover
	}
	if err == nil || st.Newer != "" || point.After(w.Point) {
		w.Standing = st
	}
}

func (w *sourceWatch) isSurveyDue() bool {
	age := time.Since(w.surveyed)
	overdue := min(time.Since(w.point), time.Since(w.moved)) - w.SilentAfter
	switch {
	case time.Since(w.changed) < eagerTime, w.IsBehind && w.moved.After(w.surveyed):
		return true
	case overdue > 0:
		return age >= min(overdue, surveyIfDoubtful) // at once when it falls silent
	}
	return age >= surveyIfCurrent
}

// newerError names the cluster that has newer data. It is nil if there is none.
func (w *sourceWatch) newerError() error {
	if w.Newer == "" {
		return nil
	}
	return fmt.Errorf("%s; to follow the new one, repeat the command with --cluster %s", w.Reason,
		w.Newer)
}

var errSilent = errors.New("has written no restore point")

// silenceError is nil unless the cluster's newest restore point is old. After a long round, that is
// not the one that the command has.
func (w *sourceWatch) silenceError(id ring.ClusterID) error {
	if w.Point.IsZero() || min(time.Since(w.point), time.Since(w.Point)) <= w.EndedAfter {
		return nil
	}
	return fmt.Errorf("cluster %v %w since %s; check it and its backup; if it was restored with "+
		"another --backup, give that URL and the new --cluster", id, errSilent,
		w.point.Format(momentTime))
}

// noteOnce returns a doubt as a note, unless it is nil or the same as last time.
func (w *sourceWatch) noteOnce(doubt error) []string {
	if doubt == nil || doubt.Error() == w.said {
		return nil
	}
	w.said = doubt.Error()
	return []string{w.said}
}

// troubleLog reports the errors of a command that tries again, without filling a log.
type troubleLog struct {
	text string
	said time.Time
}

// report is given the result of each attempt.
func (l *troubleLog) report(a *shell.App, err error) {
	switch {
	case err == nil && l.text != "":
		l.text = ""
		a.NewProgress().Say("the backup is followed again")
	case err != nil && (l.text == "" || time.Since(l.said) >= time.Minute):
		l.text, l.said = shell.OneLine(err.Error()), time.Now()
		a.NewProgress().Say("%s; trying again", l.text)
	}
}
