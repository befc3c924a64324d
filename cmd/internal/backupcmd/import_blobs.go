package backupcmd

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/ops"
)

// bucketCheck finds the R2 files that cannot be read after an import. It asks the cluster, which
// may have blobs that the input lacks, or may have kept others than those of the input.
type bucketCheck struct {
	buckets map[string]bool
	broken  int
}

// noteBuckets passes lines on, and remembers the buckets that they belong to.
func (b *bucketCheck) noteBuckets(lines iter.Seq2[ops.Line, error]) iter.Seq2[ops.Line, error] {
	b.buckets = map[string]bool{}
	return func(yield func(ops.Line, error) bool) {
		for l, err := range lines {
			class, key, _ := strings.Cut(l.Object, "/")
			if slash := strings.LastIndex(key, "/"); class == binding.ClassBlob && slash > 0 {
				b.buckets[key[:slash]] = true
			} else if class == binding.ClassR2 {
				b.buckets[key] = true
			}
			if !yield(l, err) {
				return
			}
		}
	}
}

// reportFiles names each file that lacks a blob.
func (b *bucketCheck) reportFiles(ctx context.Context, cl *shell.Asker, p *shell.Progress) {
	for _, bucket := range slices.Sorted(maps.Keys(b.buckets)) {
		p.Show("checking the files of bucket %q", bucket)
		for file, err := range cl.FindBrokenFiles(ctx, bucket) {
			if err != nil {
				p.Say("warning: cannot check that the files of bucket %q have their blobs: %v",
					bucket, err)
				break
			}
			b.broken++
			p.Say("%s lacks a blob", file)
		}
	}
}

// incomplete returns an error if a file cannot be read.
func (b *bucketCheck) incomplete() error {
	if b.broken == 0 {
		return nil
	}
	return fmt.Errorf("the objects are stored, but %s cannot be read; import the blobs if they are "+
		"in another file, export the bucket again with this version and import it with --replace, "+
		"or put the files again", shell.Plural(b.broken, "R2 file"))
}
