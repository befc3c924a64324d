package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/bits"
	"strings"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/blob"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble 2.1 does not handle the failures of blob files as it does those of tables:
//
//   - It panics on a damaged footer, and on a damaged block that a compaction reads. One that
//     a caller reads is not reported, so the node would go on with its damage.
//   - It panics if the last write or the fsync fails.
//   - It leaves a file behind whose writing has failed, and tries again at once.
//
// So the guard finds all of these before Pebble does.

const (
	blobSuffix = ".blob"
	// lastWriteBytes is the size of Pebble's buffer. A larger write is not the last of its file.
	lastWriteBytes = 4096
)

func isBlob(name string) bool { return strings.HasSuffix(name, blobSuffix) }

// checkFooter returns the size of a blob file whose footer is sound. It leaves f open.
func checkFooter(f vfs.File) (size int64, err error) {
	r, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return 0, err
	}
	_, err = blob.NewFileReader(context.Background(), r, blob.FileReaderOptions{})
	return r.Size(), err
}

// blobInput is a blob file that is being read. Each read is the footer, or one whole block.
type blobInput struct {
	vfs.File
	g    *diskGuard
	name string
	size int64
}

func (f blobInput) ReadAt(b []byte, offset int64) (int, error) {
	if r := f.g.rewrite.Load(); r != nil && r.contents != nil && r.input.path == f.name {
		return len(b), readFull(r.contents, b, offset)
	}

	err := f.g.read(f.File, f.name, b, offset)
	if err == nil && offset+int64(len(b)) < f.size && !isSoundBlock(b) {
		err = fmt.Errorf("the block at %d has a wrong checksum", offset)
	}
	if err != nil {
		return 0, f.g.failRead(f.name, err)
	}
	return len(b), nil
}

// isSoundBlock reports whether b ends with Pebble's masked CRC-32C of the rest. Pebble's own check
// searches a damaged block for a flipped bit, which takes many seconds for a large value.
func isSoundBlock(b []byte) bool {
	end := len(b) - crc32.Size
	return end >= 0 && binary.LittleEndian.Uint32(b[end:]) ==
		bits.RotateLeft32(crc32.Checksum(b[:end], castagnoli), -15)+0xa282ead8
}

// createBlob creates a blob file for a flush or compaction.
func (g *diskGuard) createBlob(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == categoryRewrite {
		return g.createRewritten(name)
	}

	f, err := g.createTable(name, category)
	if err != nil {
		return nil, err
	}
	return &blobOutput{File: f, g: g, name: name}, nil
}

// blobOutput is a blob file that is being written.
type blobOutput struct {
	vfs.File
	g        *diskGuard
	name     string
	isClosed bool
	failed   error // of the first write that has failed
	told     bool  // Write has returned that error, so Pebble gives the file up
}

// Write never fails a write that may be the last. The next larger one fails in its place, or else
// the fsync ends the process.
func (f *blobOutput) Write(b []byte) (int, error) {
	to, mayBeLast := f.File, len(b) <= lastWriteBytes
	if c, ok := to.(*compactedFile); ok && mayBeLast {
		to = c.File // errNoRoom must not end the process
	}
	if f.failed == nil {
		_, f.failed = to.Write(b)
	}
	if f.failed != nil && !mayBeLast {
		f.told = true
		return 0, f.failed
	}
	return len(b), nil
}

func (f *blobOutput) Sync() error { return f.finish(f.File.Sync) }

func (f *blobOutput) SyncData() error { return f.finish(f.File.SyncData) }

func (f *blobOutput) SyncTo(length int64) (bool, error) {
	full, err := f.File.SyncTo(length)
	f.g.check("fsync of", f.name, err)
	return full, err
}

func (f *blobOutput) finish(sync func() error) error {
	if f.told {
		return nil
	}
	f.g.check("writing", f.name, f.failed)
	err := sync()
	f.g.check("fsync of", f.name, err)
	return err
}

func (f *blobOutput) Close() error {
	err := f.File.Close()
	f.isClosed = true
	if f.failed != nil {
		return errors.Join(err, f.g.Remove(f.name))
	}
	f.g.check("closing", f.name, err)
	return err
}
