package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// Backup is what a bucket had of one cluster when it was opened. One goroutine uses it.
type Backup struct {
	*chain
	bases  [][]*base       // by shard; nil until they are listed
	whole  map[string]bool // files that were read in full, and are intact
	notes  []string        // why Choose has taken this cluster
	opened time.Time       // before the newest file was looked for
}

// Clusters returns the clusters that have a directory in a bucket.
func Clusters(ctx context.Context, b bucket.Bucket) (found []ring.ClusterID, _ error) {
	entries, err := files{bucket: b}.list(ctx, "")
	for _, e := range entries {
		if c, err := ring.ParseClusterID(e.Name); err == nil && e.Dir && c.String() == e.Name {
			found = append(found, c)
		}
	}
	return found, err
}

// Open finds the newest file of a cluster.
func Open(ctx context.Context, b bucket.Bucket, cluster ring.ClusterID) (*Backup, error) {
	k, err := open(ctx, files{b, cluster})
	switch {
	case err != nil:
		return nil, err
	case k.head == nil && len(k.beyond) > 0:
		return nil, fmt.Errorf("no log file of cluster %v in %v can be read: %w", cluster, b,
			k.beyond[0])
	case k.head == nil:
		return nil, fmt.Errorf("%v has no log file of cluster %v: check the URL", b, cluster)
	}
	return k, nil
}

// open is Open, but the head may be nil.
func open(ctx context.Context, f files) (*Backup, error) { return openFrom(ctx, f, 0) }

// openFrom is open for a reader that needs no file before a number.
func openFrom(ctx context.Context, f files, floor uint64) (*Backup, error) {
	b := &Backup{chain: newChain(f), whole: map[string]bool{}, opened: time.Now()}
	b.floor = floor
	if err := b.findHead(ctx); err != nil {
		return nil, err
	}
	if b.head != nil {
		b.bases = make([][]*base, b.head.Settings.Shards)
	}
	return b, nil
}

// Choose opens the cluster whose ID begins as given. If that is empty, there must be only one
// apart from restore tests and replaced ones, which the notes of each [Point] then name.
func Choose(ctx context.Context, b bucket.Bucket, cluster string) (*Backup, error) {
	all, err := Clusters(ctx, b)
	if err != nil {
		return nil, err
	}
	cluster = strings.ToLower(strings.TrimSpace(cluster))
	match := slices.DeleteFunc(slices.Clone(all),
		func(c ring.ClusterID) bool { return !strings.HasPrefix(c.String(), cluster) })
	if cluster == "" && len(all) > 1 {
		// After an error, the list below shows what can be read.
		opened, c, _ := chooseAmong(ctx, b, all, false)
		if len(c.Left) == 1 {
			k := opened[slices.Index(all, c.Left[0])]
			k.notes = c.Notes()
			return k, nil
		}
	}
	var text string
	switch {
	case len(match) == 1:
		return Open(ctx, b, match[0])
	case len(all) == 0:
		return nil, ErrNone(ctx, b)
	case len(match) == 0:
		text = fmt.Sprintf("%v has no backup of cluster %.40q: choose one with --cluster", b,
			cluster)
	default:
		text = fmt.Sprintf("%v has backups of %d clusters: choose one with --cluster", b, len(all))
	}
	for _, c := range all {
		text += "\n  " + c.String()
		if k, err := Open(ctx, b, c); err == nil {
			text += ", last written " + k.head.Log.File.time().Format(timeShown)
			if origin := k.Origin().String(); origin != "" {
				text += ", " + origin
			}
		} else if e, ok := errors.AsType[*keyError](err); ok {
			text += ", encrypted with key " + e.id + ", which --backup-key-file must have"
		}
	}
	return nil, errors.New(text)
}

// ErrNone returns the error for a bucket without clusters. It looks for the usual mistakes.
func ErrNone(ctx context.Context, b bucket.Bucket) error {
	const looks = 20
	f := files{bucket: b}
	hasLog := func(dir string) bool {
		entries, _ := f.list(ctx, dir) // after an error, there is no hint
		return slices.ContainsFunc(entries,
			func(e bucket.Entry) bool { return e.Dir && e.Name == "log" })
	}
	hint := "give the URL that the nodes have in --backup"
	if hasLog("") {
		hint = "if that is the directory of one cluster, leave out the last part of the URL"
	} else if entries, err := f.list(ctx, ""); err == nil {
		for _, e := range entries[:min(len(entries), looks)] {
			if e.Dir && hasLog(e.Name) {
				hint += fmt.Sprintf("; if %q is a backup, its name must be its cluster's ID",
					e.Name)
				break
			}
		}
	}
	return fmt.Errorf("there is no backup in %v; %s", b, hint)
}
