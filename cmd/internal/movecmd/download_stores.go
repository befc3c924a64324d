package movecmd

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"io"

	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
)

// keyRequests bounds the requests for one namespace. Each reads six values at a time.
const keyRequests = 4

var errChanged = errors.New("it changes while it is read, or arrives damaged")

// isDone reports whether this pass has a key or a file, and then counts it.
func (d *download) isDone(s store, item *movedir.Item) bool {
	done := item.Pass == d.pass && (d.onlyDigests || d.dir.Has(item.Body))
	if done {
		d.count(s.Kind, earlier)
	}
	return done
}

// saveBody returns an error after which the request is repeated, unless the directory is at fault.
func (d *download) saveBody(s store, key string, r io.Reader) (movedir.Body, error) {
	body, err := d.dir.Items(s.Store).Save(key, r)
	if errors.Is(err, movedir.ErrLocal) {
		return body, oldhome.Final(err)
	}
	d.addBytes(body.Size)
	return body, err
}

// replaceBody gives an item its new body, and frees the old one.
func (d *download) replaceBody(item *movedir.Item, body movedir.Body) {
	if body.File == "" {
		d.dir.Remove(item.Body)
	}
	item.Body = body
}

func (d *download) fetchNamespace(ctx context.Context, s store) error {
	err := d.listItems(s, func(cursor string) (map[string]func(*movedir.Item), string, error) {
		keys, next, err := d.route.ListKeys(ctx, s.old, cursor)
		updates := map[string]func(*movedir.Item){}
		for _, k := range keys {
			updates[k.Name] = func(item *movedir.Item) { item.Key = &k }
		}
		return updates, next, err
	})
	if err != nil {
		return err
	}

	batches := inBatches(d.dir.Items(s.Store).All(), func(record) float64 {
		return 1 / (oldhome.MaxValues - 0.5)
	})
	return each(ctx, keyRequests, batches, func(ctx context.Context, batch []record) error {
		var left []record
		for _, r := range batch {
			if !d.isDone(s, r.Value) {
				left = append(left, r)
			}
		}
		for len(left) > 0 {
			n, err := d.fetchValues(ctx, s, left)
			if err != nil {
				return err
			}
			left = left[n:]
		}
		return nil
	})
}

// fetchValues fetches or fails the first keys of a batch, and returns their number.
func (d *download) fetchValues(ctx context.Context, s store, batch []record) (int, error) {
	requests := make([]oldhome.ValueRequest, len(batch))
	for i, r := range batch {
		requests[i].Name = r.Key
		if d.dir.Has(r.Value.Body) {
			requests[i].Known = r.Value.Body.Digest
		}
	}
	values, err := d.route.GetValues(ctx, s.old, requests)
	if err != nil { // the last attempt had only this key
		return 1, d.settle(ctx, s.label(batch[0].Key, nil), err)
	}

	var done []record
	for i, v := range values {
		r, result := batch[i], copied
		switch {
		case v == nil:
			err = d.forgetItem(s, r)
		case v.Digest == requests[i].Known:
			result = unchanged
		default:
			err = d.keepValue(ctx, s, r, v)
		}

		if v != nil && err == nil {
			r.Value.Pass = d.pass
			done = append(done, r)
			d.count(s.Kind, result)
		}
		if err = d.settle(ctx, s.label(r.Key, nil), err); err != nil {
			return 0, err
		}
	}
	return len(values), d.dir.Items(s.Store).Put(done...)
}

func (d *download) keepValue(ctx context.Context, s store, r record, v *oldhome.Value) error {
	if d.onlyDigests {
		r.Value.Body = movedir.Body{Size: v.Size, Digest: v.Digest}
		return nil
	}

	save := func(value io.Reader) error {
		body, err := d.saveBody(s, r.Key, value)
		if err != nil {
			return err
		}
		if body.Digest != v.Digest {
			d.dir.Remove(body)
			return oldhome.Final(errChanged)
		}
		d.replaceBody(r.Value, body)
		return nil
	}
	if v.Value != nil {
		return save(bytes.NewReader(v.Value))
	}
	return d.route.CopyValue(ctx, s.old, r.Key, save)
}

func (d *download) fetchBucket(ctx context.Context, s store) error {
	err := d.listItems(s, func(cursor string) (map[string]func(*movedir.Item), string, error) {
		files, next, err := d.route.ListFiles(ctx, s.old, cursor)
		updates := map[string]func(*movedir.Item){}
		for _, f := range files {
			updates[f.Key] = func(item *movedir.Item) {
				// Nothing in a file can change without a new version.
				if old := item.File; old != nil && old.Version == f.Version && old.ETag == f.ETag &&
					old.Uploaded.Equal(f.Uploaded) {
					return
				}
				item.File, item.Pass = &f, 0
			}
		}
		return updates, next, err
	})
	if err != nil {
		return err
	}

	return each(ctx, d.concurrency, d.dir.Items(s.Store).All(),
		func(ctx context.Context, r record) error {
			if d.isDone(s, r.Value) {
				return nil
			}
			return d.settle(ctx, s.label(r.Key, nil), d.fetchFile(ctx, s, r))
		})
}

func (d *download) fetchFile(ctx context.Context, s store, r record) error {
	item, result := r.Value, unchanged
	if item.File.Size > r2.MaxFile {
		return errors.New("it exceeds the limit of 1 GiB for a file; store it elsewhere, and " +
			"delete it in the old home")
	}

	if item.Pass == 0 || !d.dir.Has(item.Body) {
		result = copied
		onlyHead := d.onlyDigests && item.File.Checksums["md5"] != ""
		err := d.route.CopyFile(ctx, s.old, r.Key, onlyHead,
			func(f *oldhome.File, content io.Reader) error {
				item.File = f
				if f == nil {
					return nil
				}
				f.MD5 = f.Checksums["md5"]
				if onlyHead {
					return nil
				}
				return d.keepFile(s, r, content)
			})
		if err != nil {
			return err
		}
		if item.File == nil {
			return d.forgetItem(s, r)
		}
	}

	item.Pass = d.pass
	d.count(s.Kind, result)
	return d.dir.Items(s.Store).Set(r.Key, item)
}

// keepFile reads a file's content, and compares it with its size and with any MD5 sum that R2 has.
func (d *download) keepFile(s store, r record, content io.Reader) (err error) {
	f, sum := r.Value.File, md5.New()
	var body movedir.Body
	if d.onlyDigests {
		body.Size, err = io.Copy(sum, content)
	} else {
		body, err = d.saveBody(s, r.Key, io.TeeReader(content, sum))
	}
	if err != nil {
		return err
	}

	got := hex.EncodeToString(sum.Sum(nil))
	if body.Size != f.Size || f.MD5 != "" && f.MD5 != got {
		d.dir.Remove(body)
		return errChanged
	}
	f.MD5 = got
	d.replaceBody(r.Value, body)
	return nil
}
