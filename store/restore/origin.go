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
