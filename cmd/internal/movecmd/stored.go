package movecmd

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"os"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/convert"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedata"
	"github.com/ringfence/ringfence/cmd/internal/objectcmd"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/ops"
)

// A replica may lack acknowledged writes, which an upload would then overwrite.
var errNoOwner = errors.New("its shard has no owner; run `doctor`")

// content is an object or a database, in the download or in the cluster.
type content struct {
	movedata.Summary
	keys          iter.Seq2[ops.Entry, error]
	writeDatabase func(ctx context.Context, path string) error
	// isUnfinished says that an import has stored only a part. It has the fingerprint of an absent
	// object.
	isUnfinished bool
	isHeld       bool
	hasFacets    bool // which keys and writeDatabase lack
}

func readDownload(d movedata.Download) (*content, error) {
	s, err := d.Summarize()
	return &content{Summary: s, keys: d.Keys(), writeDatabase: d.WriteDatabase}, err
}

// readStored reads an object of the cluster, without waking it.
func (u *upload) readStored(ctx context.Context, id actor.ID) (*content, error) {
	found, err := u.cluster.Inspect(ctx, id.String())
	if err != nil {
		return nil, err
	}
	if found.Owner == nil {
		return nil, errNoOwner
	}
	c := &content{isUnfinished: found.Unfinished, keys: func(func(ops.Entry, error) bool) {},
		writeDatabase: func(context.Context, string) error { return nil }}
	c.isHeld = !found.HeldSince.IsZero()
	if found.Unfinished {
		return c, nil
	}

	// No upload stores facets, so a Worker has written them, and they must not be overwritten.
	if c.hasFacets = len(found.Facets) > 0; c.hasFacets {
		c.Add("its facets")
		c.HasData = true
	}

	// The keys and the alarm of a database only serve its store.
	if id.Class != binding.ClassD1 {
		c.SetAlarm(found.Alarm)
		if found.Keys > 0 || found.Partial {
			c.keys = u.storedKeys(ctx, id)
		}
	}
	for e, err := range c.keys {
		if err != nil {
			return nil, err
		}
		c.AddKey(e)
	}

	if found.Database == 0 {
		return c, nil
	}
	c.writeDatabase = func(ctx context.Context, path string) error {
		return objectcmd.CopyDatabase(ctx, u.cluster, id.String(), path)
	}
	return c, u.withDatabase(ctx, c, func(path string) error { return c.AddDatabase(ctx, path) })
}

// storedKeys yields the keys of an object, without the records that JavaScript cannot see.
func (u *upload) storedKeys(ctx context.Context, id actor.ID) iter.Seq2[ops.Entry, error] {
	return func(yield func(ops.Entry, error) bool) {
		for q := (ops.StorageRequest{Object: id.String()}); ; {
			page, err := u.readStorage(ctx, q)
			if err != nil {
				yield(ops.Entry{}, err)
				return
			}
			for _, e := range page.Storage {
				if e.Key != program.OldIDKey && e.Key != program.AlarmChainKey && !yield(e, nil) {
					return
				}
			}
			if page.Next == nil {
				return
			}
			q.From = *page.Next
		}
	}
}

func (u *upload) readStorage(ctx context.Context, q ops.StorageRequest) (*ops.Storage, error) {
	page, err := u.cluster.Storage(ctx, q)
	if err == nil && page.Copied {
		err = errNoOwner
	}
	return page, err
}

// readOldID returns the key of the object that an old ID leads to, or "".
func (u *upload) readOldID(ctx context.Context, old actor.ID) (key string, _ error) {
	page, err := u.readStorage(ctx,
		ops.StorageRequest{Object: old.String(), Prefix: program.OldIDKey, Limit: 1})
	if err != nil || len(page.Storage) == 0 {
		return "", err
	}
	return key, actor.Unmarshal(page.Storage[0].Value, &key)
}

func oldIDRecord(key string) ops.Entry {
	encoded, _ := actor.Marshal(key) // a string cannot fail
	return ops.Entry{Key: program.OldIDKey, Value: value.Value(encoded)}
}

// withDatabase passes use a temporary file with the database of c. It is empty if there is none.
func (u *upload) withDatabase(ctx context.Context, c *content, use func(path string) error) error {
	draft, err := u.dir.CreateDraft()
	if err != nil {
		return err
	}
	defer os.Remove(draft.Name())
	if err := cmp.Or(draft.Close(), c.writeDatabase(ctx, draft.Name())); err != nil {
		return err
	}
	return use(draft.Name())
}

// addObject adds the lines that store c under an ID. last has keys that sort after those of c.
func (u *upload) addObject(ctx context.Context, x *convert.Export, id actor.ID, c *content,
	last ...ops.Entry) error {
	o := x.BeginObject(0, ops.Exported{Object: id.String(), Alarm: c.Alarm})
	for e, err := range c.keys {
		if err = cmp.Or(err, o.AddKeys(e)); err != nil {
			return err
		}
	}
	if err := o.AddKeys(last...); err != nil {
		return err
	}
	return u.withDatabase(ctx, c, func(path string) error {
		if err := o.AddPages(ctx, path); err != nil {
			return err
		}
		return o.Finish(ctx)
	})
}

// addAlias adds the object that leads from an old ID to a key.
func addAlias(ctx context.Context, x *convert.Export, old actor.ID, key string) error {
	o := x.BeginObject(0, ops.Exported{Object: old.String()})
	return cmp.Or(o.AddKeys(oldIDRecord(key)), o.Finish(ctx))
}
