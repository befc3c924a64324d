package restore

import (
	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/transport"
)

// recordOrigin names the source of a restored directory.
const recordOrigin = "origin"

func storeOrigin(e *store.Engine, r *Report) error {
	o := backup.Origin{Restored: true, Cluster: r.Cluster}
	if r.Replaces {
		o.Replaces, o.Declared = true, r.Restored.UnixMilli()
		o.QuietFrom, o.QuietTo = r.quietFrom, r.quietTo
	}
	if r.Successor != "" {
		o.Cluster, o.DataOf = r.Successor, r.Cluster
	}
	if r.Moment != nil {
		o.Bookmark, o.Millis = r.Moment.Name, r.Moment.Time.UnixMilli()
	}
	b, err := msgpack.Marshal(o)
	if err != nil {
		return err
	}
	return e.PutRecord(recordOrigin, b)
}

// ReadOrigin returns the source of a restored directory, as far as the restore has recorded it.
func ReadOrigin(e *store.Engine) (backup.Origin, error) {
	o := backup.Origin{Restored: true}
	b, ok, err := e.Record(recordOrigin)
	if err == nil && ok {
		err = transport.DecodeBody(b, &o)
	}
	return o, err
}

// recordEncrypted says that the backup of this directory's cluster is encrypted, or that of the
// cluster from which it was restored. The record is empty once that has ended.
const recordEncrypted = "backup-encrypted"

// WasEncrypted returns what NoteEncrypted has recorded last.
func WasEncrypted(e *store.Engine) (bool, error) {
	b, _, err := e.Record(recordEncrypted)
	return len(b) > 0, err
}

// NoteEncrypted records whether the backup of a directory's data is encrypted. A restore passes
// that on, so that the new cluster does not write the same data in plain text.
func NoteEncrypted(e *store.Engine, is bool) error {
	if was, err := WasEncrypted(e); err != nil || was == is {
		return err
	} else if is {
		return e.PutRecord(recordEncrypted, []byte{1})
	}
	return e.PutRecord(recordEncrypted, nil)
}

// inheritEncryption tells the new directory whether the backup of its source was encrypted.
func (r *run) inheritEncryption(to *store.Engine) error {
	is := r.backup != nil && r.backup.Activity().Sealed
	for _, e := range r.engines {
		was, err := WasEncrypted(e)
		if err != nil {
			return err
		}
		is = is || was
	}
	return NoteEncrypted(to, is)
}
