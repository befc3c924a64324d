package ops

import (
	"context"
	"crypto/rand"
)

// BackupStatus is what one node with --backup knows of the backup.
type BackupStatus struct {
	URL          string  `json:"url" msgpack:"url"` // has no secret
	EverySeconds float64 `json:"every_seconds" msgpack:"every_seconds"`
	KeepSeconds  float64 `json:"keep_seconds" msgpack:"keep_seconds"` // 0: nothing is deleted
	// AgeSeconds is the age of the newest moment that can be restored. While the node knows of
	// none, it is the time since the node started.
	AgeSeconds float64 `json:"age_seconds" msgpack:"age_seconds"`
	Newest     string  `json:"newest,omitempty" msgpack:"newest,omitempty"` // that moment's name
	Writer     bool    `json:"writer,omitempty" msgpack:"writer,omitempty"` // runs on this node

	// These count since the node started.
	Gaps   uint64 `json:"gaps" msgpack:"gaps"`
	Errors uint64 `json:"errors" msgpack:"errors"`
	// HoldSeconds is how long the last moment held this node's replies back.
	HoldSeconds float64 `json:"hold_seconds" msgpack:"hold_seconds"`

	// Stuck says why the writer's last round gave no moment that can be restored.
	Stuck string `json:"stuck,omitempty" msgpack:"stuck,omitempty"`
	// Foreign says that the bucket has files of another writer, so this one stores nothing.
	Foreign string `json:"foreign,omitempty" msgpack:"foreign,omitempty"`
	// Unseen says why this node could not read the newest file when it last looked.
	Unseen string `json:"unseen,omitempty" msgpack:"unseen,omitempty"`
	// Gone says that the files of this cluster have vanished, so the writer waits.
	Gone string `json:"gone,omitempty" msgpack:"gone,omitempty"`
	// Untidy says why the writer's last attempt to delete old files failed.
	Untidy string `json:"untidy,omitempty" msgpack:"untidy,omitempty"`

	// Keys has the IDs of this node's keys, separated by commas. IDs are no secret.
	Keys string `json:"keys,omitempty" msgpack:"keys,omitempty"`
	// Key is the ID of the key that encrypts the newest file. Only the writer reports it.
	Key string `json:"key,omitempty" msgpack:"key,omitempty"`
	// Locked says which key the writer lacks. It then neither writes nor prunes.
	Locked string `json:"locked,omitempty" msgpack:"locked,omitempty"`
	// Beside names the clusters whose backups this node found when it began that of an empty one.
	Beside string `json:"beside,omitempty" msgpack:"beside,omitempty"`
	// Ambiguous says what a restore without --cluster would do in place of taking this cluster.
	// Only the writer reports it.
	Ambiguous string `json:"ambiguous,omitempty" msgpack:"ambiguous,omitempty"`
	// Rivals describes other clusters that have this one's objects, and still write. RivalsChecked
	// says that the last look for them has succeeded. Only the writer reports these.
	Rivals        string `json:"rivals,omitempty" msgpack:"rivals,omitempty"`
	RivalsChecked bool   `json:"rivals_checked,omitempty" msgpack:"rivals_checked,omitempty"`
	// Unreplaced describes the cluster from which this one was restored, if that has the same backup
	// and does not stand down. Only the writer reports it.
	Unreplaced string `json:"unreplaced,omitempty" msgpack:"unreplaced,omitempty"`
}

// EndedBackup describes a backup that has ended without --backup none.
type EndedBackup struct {
	URL        string  `json:"url"`
	AgeSeconds float64 `json:"age_seconds"` // see BackupStatus
}

// Moment takes a moment of the backup, waits until it can be restored, and returns its name.
func (c *Client) Moment(ctx context.Context) (string, error) {
	return c.askMoment(ctx, "moment", momentBody)
}

// FullMoment is Moment, but first stores a new copy of all data, so the restore point needs no
// earlier file. If the cluster's files have vanished, it begins a new backup.
func (c *Client) FullMoment(ctx context.Context) (string, error) {
	// The ID keeps a repeated request from beginning the copy again.
	return c.askMoment(ctx, "moment.full", map[string]string{"full": rand.Text()})
}

func (c *Client) askMoment(ctx context.Context, name string, q any) (string, error) {
	a, err := askMsgpack[struct {
		Name string `msgpack:"name"`
	}](ctx, c, name, q)
	if err != nil {
		return "", err
	}
	return a.Name, nil
}
