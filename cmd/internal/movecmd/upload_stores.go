package movecmd

import (
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"iter"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedata"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/storecmd"
	"github.com/ringfence/ringfence/cmd/internal/workers/r2folder"
)

// The size of a batch of keys.
const (
	batchKeys  = 500
	batchBytes = 1 << 20
)

// listChanges yields the keys or files of the download. If that has listed all of them, it also
// yields those that the old home lacks: for a check all that the cluster has, and for an upload
// those that an earlier one has sent.
func (u *upload) listChanges(s store, isListed bool,
	inCluster iter.Seq2[string, error]) iter.Seq2[change, error] {
	items, others := u.dir.Items(s.Store), inCluster
	if !u.onlyChecks {
		others = keysOf(u.histories(s))
	}

	return func(yield func(change, error) bool) {
		for r, err := range items.All() {
			if err == nil && r.Value.Pass != u.pass {
				u.failUnfetched(s.label(r.Key, nil))
			} else if !yield(change{key: r.Key, item: r.Value}, err) {
				return
			}
		}
		if !isListed {
			return
		}

		for key, err := range others {
			item := new(movedir.Item)
			if err == nil {
				item, err = items.Get(key)
			}
			if item.Listed == 0 && !yield(change{key: key}, err) {
				return
			}
		}
	}
}

func keysOf[T any](t movedir.Table[T]) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for r, err := range t.All() {
			if !yield(r.Key, err) {
				return
			}
		}
	}
}

func (u *upload) placeNamespace(ctx context.Context, s store, isListed bool) error {
	namespace := u.cluster.Conn.Object(binding.ClassKV, s.target)
	changes := u.listChanges(s, isListed, storecmd.ListKVKeys(ctx, namespace))
	batches := inBatches(changes, func(c change) float64 {
		if c.item == nil {
			return 1.0 / batchKeys
		}
		return 1.0/batchKeys + float64(c.item.Body.Size)/batchBytes
	})

	// One batch at a time, so that the Worker's calls run in between.
	for batch, err := range batches {
		if err == nil {
			err = u.placeKeys(ctx, s, namespace, batch)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (u *upload) placeKeys(ctx context.Context, s store, namespace actor.Ref,
	batch []change) error {
	var keys []string
	var valid []change
	for _, c := range batch {
		if err := u.checkKey(c); err != nil {
			u.fail(s.label(c.key, nil), err)
			continue
		}
		keys = append(keys, c.key)
		valid = append(valid, c)
	}

	i := 0
	err := storecmd.VisitKVValues(ctx, namespace, keys, func(_ string, e *kv.Entry) error {
		c := &valid[i]
		i++
		if e != nil {
			sum := sha256.Sum256(e.Value)
			c.have = fingerprintKey(hex.EncodeToString(sum[:]), e.Metadata, e.Expiration)
		}
		if c.item != nil {
			c.want = fingerprintKey(c.item.Body.Digest, c.item.Key.Metadata, c.item.Key.Expiration)
		}
		// After the cluster's answer, so a key that has expired there has expired here too.
		if c.item != nil && entryOf(*c).HasExpired(time.Now().Unix()) {
			c.item, c.want = nil, movedata.Fingerprint{}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return u.applyChanges(s, valid, func(writes []change) error {
		return u.writeKeys(ctx, namespace, writes)
	})
}

// checkKey finds what would fail the whole batch of a key.
func (u *upload) checkKey(c change) error {
	if c.item == nil || u.onlyChecks {
		return nil
	}
	if err := entryOf(c).Check(); err != nil {
		return err
	}
	return u.dir.Verify(c.item.Body)
}

func entryOf(c change) kv.Entry {
	return kv.Entry{Key: c.key, Metadata: c.item.Key.Metadata, Expiration: c.item.Key.Expiration}
}

func fingerprintKey(digest, metadata string, expiration int64) movedata.Fingerprint {
	f := movedata.Fingerprint{HasData: true}
	f.Add("its value", []byte(digest))
	f.Add("its metadata", []byte(metadata))
	f.Add("its expiration", fmt.Append(nil, expiration))
	return f
}

func (u *upload) writeKeys(ctx context.Context, namespace actor.Ref, writes []change) (err error) {
	var batch kv.Batch
	var gone []string
	for _, c := range writes {
		if c.item == nil {
			gone = append(gone, c.key)
			continue
		}

		e := entryOf(c)
		if e.Value, err = u.dir.Read(c.item.Body); err != nil {
			return err
		}
		for !batch.Add(e) {
			if err := stores.Change(ctx, namespace, "Put", batch.Entries, nil); err != nil {
				return err
			}
			batch = kv.Batch{}
		}
	}

	if len(batch.Entries) > 0 {
		err = stores.Change(ctx, namespace, "Put", batch.Entries, nil)
	}
	if err == nil && len(gone) > 0 {
		err = stores.Change(ctx, namespace, "Delete", gone, nil)
	}
	return err
}

func (u *upload) placeBucket(ctx context.Context, s store, isListed bool) error {
	bucket := r2.Client{Objects: u.cluster.Conn, Bucket: s.target}
	inCluster := func(yield func(string, error) bool) {
		for f, err := range bucket.List(ctx, "", "") {
			if !yield(f.Key, err) {
				return
			}
		}
	}
	return each(ctx, uploadWorkers, u.listChanges(s, isListed, inCluster),
		func(ctx context.Context, c change) error {
			return u.settle(ctx, s.label(c.key, nil), u.placeFile(ctx, s, bucket, c))
		})
}

func (u *upload) placeFile(ctx context.Context, s store, bucket r2.Client, c change) error {
	old, err := bucket.Head(ctx, c.key)
	if err != nil {
		return err
	}
	if c.item != nil {
		c.want = fingerprintFile(c.item.File.Metadata)
	}
	if old != nil && old.Key == c.key { // and not another Unicode form of it
		c.have = fingerprintFile(r2folder.Describe(*old))
	}

	// An ETag is only what the writer has claimed, so the content is read if that matters.
	if c.item != nil && c.want.Digest() == c.have.Digest() && (u.onlyChecks || u.replace) {
		sum, err := sumFile(ctx, bucket, c.key)
		if err != nil && u.onlyChecks {
			return err
		}
		if sum != c.item.File.MD5 {
			c.have.Add(partContent, []byte(sum))
		}
	}

	return u.applyChanges(s, []change{c}, func([]change) error {
		if c.item == nil {
			return bucket.Delete(ctx, c.key)
		}
		content, err := u.dir.Open(c.item.Body)
		if err != nil {
			return err
		}
		defer content.Close()

		about := c.item.File.Metadata
		f := about.MakeFile()
		f.Key = c.key
		f.Size = about.Size
		f.Uploaded = about.Uploaded.UnixMilli()
		_, err = bucket.Restore(ctx, f, about.MD5, content)
		return err
	})
}

const partContent = "its content"

func fingerprintFile(m r2folder.Metadata) movedata.Fingerprint {
	f := movedata.Fingerprint{HasData: true}
	f.Add(partContent, []byte(m.ETag), fmt.Append(nil, m.Size))
	for name, sum := range m.Checksums {
		f.Add(partContent, []byte(name), []byte(sum))
	}

	const part = "its metadata"
	for name, value := range m.HTTP {
		f.Add(part, []byte(name), []byte(value))
	}
	others, _ := json.Marshal([]any{m.Custom, m.Expires, cmp.Or(m.StorageClass, "Standard")})
	f.Add(part, others)
	f.Add("its time of upload", fmt.Append(nil, m.Uploaded.UnixMilli()))
	return f
}

// sumFile returns the MD5 sum of what the bucket has for a key.
func sumFile(ctx context.Context, bucket r2.Client, key string) (string, error) {
	found, err := bucket.Get(ctx, key)
	if err != nil || found == nil {
		return "", err
	}
	sum := md5.New()
	if err := bucket.Copy(ctx, sum, found); err != nil {
		return "", err
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}
