package store

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/blob"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// These functions read Pebble's files beside Pebble. So they pin no old version of the database,
// leave its cache alone, and do not end the process.

// dataFile is a table or a blob file.
type dataFile struct {
	number uint64
	path   string
	size   uint64 // 0 if it is unknown
}

// listDataFiles returns the files that the database uses, by their numbers.
func (e *Engine) listDataFiles() (files []dataFile, _ error) {
	if !e.gate.enter() {
		return nil, ErrClosed
	}
	defer e.gate.leave()

	levels, err := dbOf(e).SSTables()
	for _, t := range slices.Concat(levels...) {
		files = append(files, describeTable(e, &t))
	}
	blobs, errBlobs := e.listBlobFiles()
	files = append(files, blobs...)
	slices.SortFunc(files, func(a, b dataFile) int { return cmp.Compare(a.number, b.number) })
	return slices.Compact(files), errors.Join(err, errBlobs)
}

// listBlobFiles returns the blob files that the database uses. Pebble takes a version apart once
// nobody holds it. An iterator holds the current one, so that must be the same before and after.
func (e *Engine) listBlobFiles() ([]dataFile, error) {
	for {
		version := dbOf(e).DebugCurrentVersion()
		pin, err := dbOf(e).NewIter(nil)
		if err != nil {
			return nil, err
		}
		if dbOf(e).DebugCurrentVersion() != version {
			if err := pin.Close(); err != nil {
				return nil, err
			}
			continue
		}

		var files []dataFile
		for b := range version.BlobFiles.All() {
			files = append(files, dataFile{number: uint64(b.Physical.FileNum), size: b.Physical.Size,
				path: e.fs.PathJoin(e.dir, dirDatabase, b.Physical.FileNum.String()+blobSuffix)})
		}
		return files, pin.Close()
	}
}

func describeTable(e *Engine, t *pebble.SSTableInfo) dataFile {
	f := dataFile{number: uint64(t.BackingSSTNum),
		path: e.fs.PathJoin(e.dir, dirDatabase, t.BackingSSTNum.String()+tableSuffix)}
	if !t.Virtual {
		f.size = t.Size
	}
	return f
}

// checkFile reads all of a file, and returns an error if it is damaged. It calls pace before each
// read, and ends with its error.
func (e *Engine) checkFile(file dataFile, pace func(bytes int) error) error {
	f, err := e.fs.Open(file.path)
	if err != nil {
		return err
	}
	defer f.Close()
	dropCache(f)

	info, err := f.Stat()
	if err != nil {
		return err
	}
	if file.size != 0 && uint64(info.Size()) != file.size {
		return fmt.Errorf("%w: %d bytes, not %d", errBlobSize, info.Size(), file.size)
	}
	if isBlob(file.path) {
		return checkBlobFile(pacedFile{f, pace})
	}
	return readTable(pacedFile{f, pace}, (*sstable.Reader).ValidateBlockChecksums)
}

type pacedFile struct {
	vfs.File
	pace func(bytes int) error
}

func (f pacedFile) ReadAt(b []byte, offset int64) (int, error) {
	if err := f.pace(len(b)); err != nil {
		return 0, err
	}
	n, err := f.File.ReadAt(b, offset)
	if n == len(b) {
		return n, nil
	}
	return n, err
}

// Close leaves the file to its owner.
func (pacedFile) Close() error { return nil }

var tableOptions = sync.OnceValue(func() sstable.ReaderOptions {
	o := &pebble.Options{}
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10) // or the reader would skip the filters
	o.EnsureDefaults()
	return o.MakeReaderOptions()
})

func readTable(f pacedFile, use func(*sstable.Reader) error) error {
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return err
	}
	r, err := sstable.NewReader(context.Background(), readable, tableOptions())
	if err != nil {
		return err
	}
	return errors.Join(use(r), r.Close())
}

func checkBlobFile(f pacedFile) error {
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return err
	}
	r, err := blob.NewFileReader(context.Background(), readable, blob.FileReaderOptions{})
	if err != nil {
		return err
	}
	index, err := r.ReadIndexBlock(context.Background(), block.NoReadEnv, nil)
	if err != nil {
		return err
	}
	defer index.Release()

	// Pebble exports no decoder of the index. After a count of four bytes, its second column has the
	// offset of each block, and the end of the last.
	var columns colblk.BlockDecoder
	columns.Init(index.BlockData(), uint32(binary.Size(uint32(0))))
	offsets := colblk.DecodeColumn(&columns, 1, columns.Rows()+1, colblk.DataTypeUint,
		colblk.DecodeUnsafeUints)

	var b []byte
	for i := range columns.Rows() {
		offset, size := offsets.At(i), int(offsets.At(i+1)-offsets.At(i))
		b = slices.Grow(b[:0], size)[:size]
		if _, err := f.ReadAt(b, int64(offset)); err != nil {
			return err
		}
		if !isSoundBlock(b) {
			return fmt.Errorf("the block at %d has a wrong checksum", offset)
		}
	}
	return nil
}

// checkManifest reads the list of the database's files to its end. A write that is under way, or
// that a crash has torn, is an error too.
func (e *Engine) checkManifest() error {
	dir := e.fs.PathJoin(e.dir, dirDatabase)
	d, err := pebble.Peek(dir, e.fs)
	if err != nil {
		return err
	}
	if !d.Exists {
		return fmt.Errorf("%s: %w", dir, pebble.ErrDBDoesNotExist)
	}
	f, err := e.fs.Open(d.ManifestFilename)
	if err != nil {
		return err
	}
	defer f.Close()
	dropCache(f)

	for records := record.NewReader(f, 0); err == nil; {
		var r io.Reader
		if r, err = records.Next(); err == nil {
			_, err = io.Copy(io.Discard, r)
		}
	}
	if err == io.EOF {
		return nil
	}
	return fmt.Errorf("%s: %w", d.ManifestFilename, err)
}
