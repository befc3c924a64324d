package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// backupList is what `backup list` prints.
type backupList struct {
	URL      string         `json:"url"`
	Clusters []listedBackup `json:"clusters"`
}

type listedBackup struct {
	Cluster  string       `json:"cluster"`
	Origin   string       `json:"origin,omitempty"` // how the cluster began
	Shards   int          `json:"shards"`
	Replicas int          `json:"replicas"`
	Timing   string       `json:"timing"`
	Files    int          `json:"files"`
	Bytes    int64        `json:"bytes"`
	Spans    []listedSpan `json:"spans"` // in which every moment can be restored
	Notes    []string     `json:"notes,omitempty"`
	Error    string       `json:"error,omitempty"` // why this backup cannot be read
	listedKeys
}

type listedSpan struct {
	First listedMoment `json:"first"`
	Last  listedMoment `json:"last"`
}

type listedMoment struct {
	Name string    `json:"name"`
	Time time.Time `json:"time"`
}

func backupListCommand(a *shell.App) *cobra.Command {
	var r backupReader
	c := &cobra.Command{
		Use:   "list URL",
		Short: "List the clusters in a backup, with their sizes and restorable times",
		Long: `List the clusters in a backup, with their sizes and restorable times.

URL is the nodes' --backup location. The command is read-only and needs no
cluster. It does not check the data; use "backup verify" for that.`,
		Example: fmt.Sprintf("  %s backup list 's3://shop-backup/prod?region=eu-central-1'",
			a.Name),
	}
	r.add(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		stop := a.ShowWaiting("reading the list of files")
		b, ids, err := r.open(c, args[0])
		if err != nil {
			stop()
			return err
		}
		list, unread := backupList{URL: b.String()}, 0
		var cause string
		var choice backup.Choice
		if len(ids) > 1 {
			choice, _ = backup.ChooseLatest(c.Context(), b) // listBackup reports what is unreadable
		}
		for _, id := range ids {
			l, err := listBackup(c.Context(), b, id)
			if err != nil {
				l.Error = err.Error()
				unread++
			}
			if errors.Is(err, backup.ErrKey) {
				cause = ": it is encrypted, and its key is missing or wrong; see --" + keyFlag
			}
			if why := choice.Passed[id]; why != "" {
				l.Notes = append(l.Notes, "unattended commands pass over this cluster "+why)
			}
			list.Clusters = append(list.Clusters, l)
		}
		stop()
		if err := c.Context().Err(); err != nil {
			return err
		}
		if err := r.print(a, list); err != nil || unread == 0 {
			return err
		}
		return fmt.Errorf("cannot read the backup of %s%s", shell.Plural(unread, "cluster"), cause)
	}
	return c
}

func listBackup(ctx context.Context, b bucket.Bucket, id ring.ClusterID) (listedBackup, error) {
	l := listedBackup{Cluster: id.String(), Spans: []listedSpan{}}
	opened, err := backup.Open(ctx, b, id)
	if err != nil {
		return l, err
	}
	s, err := opened.Summary(ctx)
	if err != nil {
		return l, err
	}
	l.Shards, l.Replicas, l.Timing = s.Shards, s.Replicas, s.Timing
	l.Files, l.Bytes, l.Notes = s.Files, s.Bytes, s.Notes
	l.Origin = opened.Origin().String()
	l.listedKeys = listKeys(backup.KeysOf(b), s.Keys, opened.HoldsCopies())
	for _, span := range s.Spans {
		l.Spans = append(l.Spans, listedSpan{
			listedMoment{opened.Bookmark(span.First.Name), span.First.Time.UTC()},
			listedMoment{opened.Bookmark(span.Last.Name), span.Last.Time.UTC()}})
	}
	return l, nil
}

func (list backupList) String() string {
	var b strings.Builder
	for i, l := range list.Clusters {
		if i > 0 {
			b.WriteString("\n")
		}
		if l.Error != "" {
			writeLines(&b, "cluster "+l.Cluster, l.Error)
			continue
		}
		fmt.Fprintf(&b, "cluster %s  shards %d  replicas %d  %s  %s\n", l.Cluster, l.Shards,
			l.Replicas, shell.Plural(l.Files, "file"), shell.Size(l.Bytes))
		writeLines(&b, "origin", l.Origin)
		t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
		if len(l.Spans) == 0 {
			fmt.Fprintln(t, "there is no usable restore point")
		} else {
			fmt.Fprintln(t, "FROM\tTO\tFIRST RESTORE POINT\tLAST RESTORE POINT")
		}
		for _, s := range l.Spans {
			// The times are exact. Cut to seconds, the first would be too early for --at.
			fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", s.First.Time.Format(time.RFC3339Nano),
				s.Last.Time.Format(time.RFC3339Nano), s.First.Name, s.Last.Name)
		}
		_ = t.Flush() // a Builder does not fail
		l.writeKeys(&b)
		writeLines(&b, "note", l.Notes...)
	}
	return b.String()
}
