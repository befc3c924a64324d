package r2

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/hex"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

// abandonTime bounds the attempt to free the blobs of a failed upload.
const abandonTime = 2 * time.Second

// Client uses a bucket from Go, as runtime/r2-body.js does from JavaScript.
type Client struct {
	Objects actor.Objects
	Bucket  string
}

func (c Client) openBucket() actor.Ref { return c.Objects.Object(binding.ClassR2, c.Bucket) }

func (c Client) openBlob(id string) actor.Ref {
	name := nameBlob(c.Bucket, id)
	return c.Objects.Object(name.Class, name.Key)
}

// Put stores a file with the key and metadata of f. It holds one piece in memory at a time.
func (c Client) Put(ctx context.Context, f File, body io.Reader) (stored File, err error) {
	return c.PutCopy(ctx, f, "", body)
}

// PutCopy is Put for the copy of a file whose body had the MD5 sum, in hexadecimal. If body has
// that sum too, the file keeps the ETag and the checksums of f, which programs may have stored.
// A copy does not replace a file under another Unicode form of its key.
func (c Client) PutCopy(ctx context.Context, f File, sum string,
	body io.Reader) (stored File, err error) {
	return c.putFile(ctx, "Put", f, sum, body)
}

// Restore is PutCopy for a file that also keeps its Uploaded.
func (c Client) Restore(ctx context.Context, f File, sum string, body io.Reader) (File, error) {
	return c.putFile(ctx, "Restore", f, sum, body)
}

func (c Client) putFile(ctx context.Context, method string, f File, sum string,
	body io.Reader) (stored File, err error) {
	if err := f.checkLimits(); err != nil {
		return stored, err
	}
	q, digest := putRequest{File: f, IsCopy: sum != ""}, md5.New()
	if err = c.writeBody(ctx, &q, io.TeeReader(body, digest)); err == nil {
		if got := hex.EncodeToString(digest.Sum(nil)); got != sum || f.ETag == "" {
			q.File.ETag, q.File.Checksums = got, map[string]string{"md5": got}
		}
		err = stores.Change(ctx, c.openBucket(), method, q, &stored)
	}
	if err != nil && len(q.File.Blobs) > 0 {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonTime)
		defer cancel()
		_ = c.openBucket().Call(ctx, "Abandon", q.File.Blobs, nil) // or else their notes run out
	}
	return stored, err
}

// writeBody gives q a small body, or the blobs of a large one.
func (c Client) writeBody(ctx context.Context, q *putRequest, body io.Reader) error {
	f := &q.File
	f.Size, f.Blobs = 0, nil
	var data bytes.Buffer
	for {
		data.Reset()
		// Not io.ReadFull, which reports a short last piece like a truncated source.
		n, err := data.ReadFrom(io.LimitReader(body, pieceSize))
		if err != nil || n == 0 {
			return err
		}
		offset := f.Size % maxBlob
		if f.Size += n; f.Size <= maxInline {
			q.Body = data.Bytes()
			return nil
		}
		if offset == 0 {
			var id string
			if err := stores.Change(ctx, c.openBucket(), "Note", noteRequest{File: *f}, &id); err != nil {
				return err
			}
			f.Blobs = append(f.Blobs, extent{ID: id})
		}
		last := &f.Blobs[len(f.Blobs)-1]
		last.Size += n
		err = stores.Read(ctx, c.openBlob(last.ID), "Append", piece{offset, data.Bytes()}, nil)
		if err != nil || n < pieceSize {
			return err
		}
	}
}

// Get returns a file for Copy, or nil if there is none.
func (c Client) Get(ctx context.Context, key string) (found *Found, err error) {
	err = stores.Read(ctx, c.openBucket(), "Get", getRequest{Key: key}, &found)
	return found, err
}

// Head returns a file's description, or nil if there is none.
func (c Client) Head(ctx context.Context, key string) (f *File, err error) {
	err = stores.Read(ctx, c.openBucket(), "Head", key, &f)
	return f, err
}

// List yields the files whose keys begin with prefix, with their metadata, in the order of the
// keys' bytes. Keys in which a delimiter follows the prefix are grouped: each group is yielded
// once, as a File without a Version whose Key ends with the delimiter. An error ends the loop.
func (c Client) List(ctx context.Context, prefix, delimiter string) iter.Seq2[File, error] {
	return func(yield func(File, error) bool) {
		q := listRequest{Prefix: prefix, Delimiter: delimiter, Limit: maxList, HTTP: true,
			Custom: true}
		for {
			var p page
			if err := stores.Read(ctx, c.openBucket(), "List", q, &p); err != nil {
				yield(File{}, err)
				return
			}
			for _, folder := range p.Folders {
				p.Files = append(p.Files, File{Key: folder})
			}
			slices.SortFunc(p.Files, func(a, b File) int { return strings.Compare(a.Key, b.Key) })
			for _, f := range p.Files {
				if !yield(f, nil) {
					return
				}
			}
			if q.Cursor = p.Cursor; q.Cursor == "" {
				return
			}
		}
	}
}

// Copy writes a file's body to w.
func (c Client) Copy(ctx context.Context, w io.Writer, found *Found) error {
	if _, err := w.Write(found.Body); err != nil {
		return err
	}
	for _, e := range found.File.Blobs {
		for at := int64(0); at < e.Size; {
			var data []byte
			if err := stores.Read(ctx, c.openBlob(e.ID), "Read", span{at, e.Size - at}, &data); err != nil {
				return err
			}
			if _, err := w.Write(data); err != nil {
				return err
			}
			at += int64(len(data))
		}
	}
	return nil
}

// Delete removes files. Absent ones are no error.
func (c Client) Delete(ctx context.Context, keys ...string) error {
	return stores.Change(ctx, c.openBucket(), "Delete", keys, nil)
}
