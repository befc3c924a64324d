package store

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// The rule: no read of a blob file fails while Pebble rewrites that file. Pebble would keep its
// buffers and its reference to the file, and panic: at once, or when it removes the file. It does
// survive an output that cannot be created. So the guard reads and checks the whole input at that
// step, and answers all reads from memory until the rewrite ends. Pebble runs one at a time.

// categoryRewrite is the category with which Pebble copies the live values of a blob file.
const categoryRewrite vfs.DiskWriteCategory = "pebble-blob-file-rewrite"

// rewrite is the rewrite of a blob file. It is replaced as a whole.
type rewrite struct {
	input    dataFile
	contents vfs.File // of the input, in memory; nil until there is an output
	output   *blobOutput
}

// rewriteBegin is called with Pebble's lock held, so it must not read.
func (g *diskGuard) rewriteBegin(number string, size uint64) {
	path := g.PathJoin(g.dir, dirDatabase, number+blobSuffix)
	g.rewrite.Store(&rewrite{input: dataFile{path: path, size: size}})
}

// createRewritten creates the output of a rewrite.
func (g *diskGuard) createRewritten(name string) (vfs.File, error) {
	input := g.rewrite.Load().input
	contents, err := g.loadBlob(input)
	if err != nil {
		return nil, g.failRead(input.path, err)
	}

	f, err := g.createTable(name, categoryRewrite)
	if err != nil {
		return nil, err
	}
	output := &blobOutput{File: f, g: g, name: name}
	g.rewrite.Store(&rewrite{input, contents, output})
	return output, nil
}

// loadBlob returns an intact copy of a blob file in memory.
func (g *diskGuard) loadBlob(file dataFile) (vfs.File, error) {
	b := make([]byte, file.size)
	if err := g.readAfresh(file.path, b, 0); err != nil {
		return nil, err
	}

	contents := vfs.NewMemFile(b)
	return contents, checkBlobFile(pacedFile{contents, func(int) error { return nil }})
}

// rewriteEnd is called when a rewrite ends.
func (g *diskGuard) rewriteEnd(err error) {
	r := g.rewrite.Swap(nil)
	if err == nil {
		g.space.purge.Add(-int64(r.input.size))
		return
	}

	// Pebble abandons the output if it cannot read a table or open the input.
	if r.output != nil && !r.output.isClosed {
		r.output.failed = err
		_ = r.output.Close() // or else the next start removes the file
	}
	if !errors.Is(err, pebble.ErrCancelledCompaction) {
		g.backgroundError(err)
	}
}
