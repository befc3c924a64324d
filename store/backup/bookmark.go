package backup

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// bookmarkDigits is how much of a cluster's ID its bookmarks have.
const bookmarkDigits = 8

// bookmark returns what users call the end of a log file. All clusters count from the same name, so
// it begins with the cluster. A file without an origin keeps the short form that it was given.
func (h *header) bookmark() string { return h.formatBookmark(h.Log.File.name()) }

func (h *header) formatBookmark(n Name) string {
	if h.Log.Origin == nil {
		return n.String()
	}
	return h.Settings.Cluster.String()[:bookmarkDigits] + "-" + n.String()
}

// bookmarkPattern also matches CLUSTER/NAME, the undo of a rewind that another cluster began.
var bookmarkPattern = regexp.MustCompile(`^(?:([0-9a-f]{32})/)?(?:([0-9a-f]{8,32})-)?(\d+-\d+)$`)

func parseBookmark(s string) (w When, ok bool) {
	m := bookmarkPattern.FindStringSubmatch(strings.ToLower(s))
	if m == nil || m[1] != "" && !strings.HasPrefix(m[1], m[2]) {
		return w, false
	}
	w.cluster = max(m[1], m[2]) // the longer one
	w.name, ok = parseName(m[3])
	return w, ok
}

// IsBookmark reports whether s has the form of a bookmark.
func IsBookmark(s string) bool {
	_, ok := parseBookmark(s)
	return ok
}

// checkCluster refuses another cluster's bookmark, whose name means an unrelated state here.
func (w When) checkCluster(c ring.ClusterID) error {
	if strings.HasPrefix(c.String(), w.cluster) {
		return nil
	}
	return fmt.Errorf("the bookmark belongs to cluster %s, not to %v; to get its data, pass it to "+
		"`restore --at` without --cluster", w.cluster, c)
}

// ChooseAt is Choose, but a bookmark chooses the cluster if none is given.
func ChooseAt(ctx context.Context, b bucket.Bucket, cluster string, w When) (*Backup, error) {
	if strings.HasPrefix(w.cluster, strings.ToLower(strings.TrimSpace(cluster))) {
		cluster = w.cluster
	}
	return Choose(ctx, b, cluster)
}

// Bookmark returns a name as the cluster's nodes accept it.
func (b *Backup) Bookmark(n Name) string {
	return b.head.formatBookmark(n)
}

// Selects reports whether what a user has given, which may be nothing, allows a cluster.
func Selects(cluster string, w When, c ring.ClusterID) bool {
	return strings.HasPrefix(c.String(), strings.ToLower(strings.TrimSpace(cluster))) &&
		strings.HasPrefix(c.String(), w.cluster)
}
