package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// silentAfter is the age of the newest restore point at which a cluster has stopped writing. An
// idle one writes every minute.
const silentAfter = 3 * time.Minute

// sourceWatch notices that a command follows the backup of a cluster that has ended.
type sourceWatch struct {
	bucket   bucket.Bucket
	isChosen bool // the user has named the cluster, so an heir is only worth a note

	lookout *backup.Lookout
	said    map[string]time.Time // the restore point at which each note was last given
}

// check looks at the bucket, given the newest restore point of a cluster. It fails if the data goes
// on in another cluster. A command that goes on can be patient, and wait until that is certain.
func (w *sourceWatch) check(ctx context.Context, cluster string, newest time.Time,
	patient bool) (notes []string, _ error) {
	id, err := ring.ParseClusterID(cluster)
	if err != nil {
		return nil, err
	}
	if w.lookout == nil || w.lookout.Source != id {
		w.lookout, w.said = &backup.Lookout{Bucket: w.bucket, Source: id}, map[string]time.Time{}
	}
	say := func(text string) {
		if !w.said[text].Equal(newest) {
			w.said[text] = newest
			notes = append(notes, text)
		}
	}

	heirs, _ := w.lookout.FindHeirs(backup.WithoutRetries(ctx)) // the rounds report an outage
	for _, h := range heirs {
		silence := h.Written.Sub(newest)
		if silence <= 0 && !h.Origin.Replaces {
			continue // a restore test that has ended
		}

		how := "was restored from cluster " + cluster + ", which has written nothing since"
		if h.Origin.Replaces {
			if why, _ := w.lookout.CheckHeir(backup.WithoutRetries(ctx), h); why != "" {
				continue
			}
			how = "has replaced cluster " + cluster + " (if that was called off, move its directory " +
				"out of the backup)"
		}
		text := fmt.Sprintf("cluster %v %s; to follow the new one, repeat the command with "+
			"--cluster %[1]v", h.Cluster, how)
		if h.Origin.Replaces && patient || !w.isChosen && (!patient || silence > silentAfter) {
			return notes, errors.New(text)
		}
		say(text)
	}

	if len(heirs) == 0 && time.Since(newest) > silentAfter {
		say(fmt.Sprintf("cluster %v has written no restore point since %s; if it was restored with "+
			"another --backup, give that URL and the new --cluster", id, newest.Format(momentTime)))
	}
	return notes, nil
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
