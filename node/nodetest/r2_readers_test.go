package nodetest

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func (c *Cluster) saveRoom(content byte) r2.File {
	c.t.Helper()
	f, err := r2.Client{Objects: c.Client(), Bucket: "files"}.Put(c.t.Context(),
		r2.File{Key: "room"}, bytes.NewReader(bytes.Repeat([]byte{content}, 70_000)))
	if err != nil {
		c.t.Fatal(err)
	}
	return f
}

func (c *Cluster) wantReadable(f r2.File, want bool) {
	c.t.Helper()
	err := r2.Client{Objects: c.Client(), Bucket: "files"}.Copy(c.t.Context(), io.Discard,
		&r2.Found{File: f})
	if (err == nil) != want {
		c.t.Errorf("reading the version %s: %v; want success: %t", f.ETag, err, want)
	}
}

func TestExportKeepsTheVersionsThatItHasSeen(t *testing.T) {
	slowtest.Only(t)
	runCrammed(t, 3, func(t *testing.T, c crammed) {
		before := c.saveRoom(1) // a view may still have it
		seen := c.saveRoom(2)
		time.Sleep(time.Second)
		var unseen r2.File
		c.operate(0, func(o *ops.Client) error {
			for l, err := range o.Export(t.Context(),
				ops.ExportOptions{Class: binding.ClassR2, Key: "files"}) {
				if err != nil {
					return err
				}
				if l.Object == binding.ClassR2+"/files" { // its blobs are read after this
					time.Sleep(time.Second)
					unseen = c.saveRoom(3)
					c.saveRoom(4)
					time.Sleep(70 * time.Second)
				}
			}
			return nil
		})
		c.Kill(c.Owner(binding.ClassR2, "files"))
		time.Sleep(70 * time.Second)
		c.wantReadable(before, true)
		c.wantReadable(seen, true)
		c.wantReadable(unseen, false)
	})
}

func TestSessionKeepsTheVersionsThatItHasCopied(t *testing.T) {
	runCrammed(t, 1, func(t *testing.T, c crammed) {
		copied := c.saveRoom(1)
		session := c.StartSession(overlay.Config{}, r2.NewClass(nil), r2.BlobClass)
		bucket := session.Client().Object(binding.ClassR2, "files")
		c.wantDone(bucket.Call(t.Context(), "Head", "room", nil))
		c.saveRoom(2)
		time.Sleep(70 * time.Second)
		session.wantReadable(copied, true)
	})
}

// The role reader may call no object, so its downloads read the records of the bucket.
func TestAReadOfRecordsKeepsTheVersionThatItHasSeen(t *testing.T) {
	runCrammed(t, 1, func(t *testing.T, c crammed) {
		seen := c.saveRoom(1)
		c.operate(0, func(o *ops.Client) error {
			_, err := o.Storage(t.Context(),
				ops.StorageRequest{Object: binding.ClassR2 + "/files", Prefix: "file/room"})
			return err
		})
		c.saveRoom(2)
		time.Sleep(70 * time.Second)
		c.wantReadable(seen, true)
	})
}
