package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// Origin is how a cluster began. The zero value means that no member knows.
type Origin struct {
	Empty    bool   `msgpack:"empty,omitempty"`
	Restored bool   `msgpack:"restored,omitempty"`
	Cluster  string `msgpack:"cluster,omitempty"`  // the source; a restore by 0.2.0 kept none
	Bookmark string `msgpack:"bookmark,omitempty"` // empty if the source was no restore point
	Millis   int64  `msgpack:"time,omitempty"`     // of that restore point
	// DataOf is the cluster that was restored, if that had been replaced already. Its last successor
	// then counts as the source, because that is the one which must stand down.
	DataOf string `msgpack:"data_of,omitempty"`
	// Replaces says that the source must stand down. Declared is when an operator has said so.
	Replaces bool  `msgpack:"replaces,omitempty"`
	Declared int64 `msgpack:"declared,omitempty"`
	// If nobody was asked because the source seemed to have ended, its newest file was that of
	// QuietFrom, and it had no other at QuietTo.
	QuietFrom int64 `msgpack:"quiet_from,omitempty"`
	QuietTo   int64 `msgpack:"quiet_to,omitempty"`
	// Saw is the source's newest file when the cluster first wrote its claim.
	Saw Name `msgpack:"saw,omitempty"`
}

func (o Origin) String() string {
	switch {
	case o.Empty:
		return "founded empty"
	case !o.Restored:
		return ""
	}

	text := "restored from " + cmp.Or(o.DataOf, o.Cluster, "another cluster")
	if o.Bookmark != "" {
		text += fmt.Sprintf(" at %s (%s)", o.Bookmark, time.UnixMilli(o.Millis).UTC().Format(timeShown))
	}
	if o.Replaces && o.DataOf != "" {
		text += ", and replaces " + o.Cluster
	} else if o.Replaces {
		text += ", which it replaces"
	}
	return text
}

// Origin returns how the cluster began.
func (b *Backup) Origin() Origin { return *cmp.Or(b.head.Log.Origin, &Origin{}) }

// nextOrigin returns the origin for the file after prev, which may be nil. Each file passes it on,
// so it outlasts retention and the founders.
func (w *Writer) nextOrigin(ctx context.Context, prev *header) (_ *Origin, err error) {
	var last *Origin
	if prev != nil {
		last = prev.Log.Origin
	}
	if w.cfg.Origin == nil || last != nil && *last != (Origin{}) {
		return w.recallClaim(ctx, last), nil
	}

	first := cmp.Or(w.cfg.Origin(), last)
	if first != nil && first.Replaces {
		first = new(*first)
		first.Saw, err = w.findNewestOfSource(ctx, first)
	}
	return first, err
}

// CheckSource refuses to begin a backup without a key beside the encrypted one from which the
// cluster was restored. One forgotten flag would show that data to all who read the bucket.
func (w *Writer) CheckSource(ctx context.Context, o Origin) error {
	source, err := ring.ParseClusterID(o.Cluster)
	if err != nil || w.State().File != "" || len(KeysOf(w.bucket).all) > 0 {
		return nil
	}
	if _, err = open(ctx, files{w.bucket, source}); errors.Is(err, ErrKey) {
		return fmt.Errorf("cannot write beside the encrypted backup from which this cluster was "+
			"restored: %w; give it with --backup-key-file, or give --backup-key-file none for no "+
			"encryption", ErrKey)
	} else if IsBucketError(err) {
		return err
	}
	return nil
}

// suggestAncestor adds to an error the cluster that has a time from before this one began.
func (b *Backup) suggestAncestor(ctx context.Context, w When, cause error) error {
	for seen := map[ring.ClusterID]bool{}; !seen[b.cluster]; {
		seen[b.cluster] = true
		source, err := ring.ParseClusterID(b.Origin().Cluster)
		if err != nil {
			break
		}
		if b, err = Open(ctx, b.bucket, source); err != nil {
			break
		}

		if h, err := b.timed(ctx, w); err == nil {
			return fmt.Errorf("%w\nan earlier cluster has the restore point %v: choose it with "+
				"--cluster %v", cause, h.Log.File.moment(), source)
		}
	}
	return cause
}
