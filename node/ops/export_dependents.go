package ops

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/access"
)

// Two things are stored as several objects: an R2 bucket with its blobs, and the table of
// deployments with the files of their code. The latter are called dependents here.
//
// An export reads dependents after their owners. A dependent is complete before its owner names it,
// never changes, and stays for a while after its owner has let go of it. In the other order, the
// owner could name one that was absent or half written when it was read.

func isDependent(class string) bool {
	return class == binding.ClassBlob || class == access.ClassFile
}

func classOf(object string) string {
	class, _, _ := strings.Cut(object, "/")
	return class
}

// dependents is what an export knows of the objects that it must still read.
type dependents struct {
	hasBlobs, hasCode bool            // there may be such objects
	buckets           map[string]bool // that are exported
	// sizes has the blobs that these buckets own, each with its exported bytes or with one of the
	// constants below. It is all that stays in memory for a file.
	sizes  map[blobHash]int64
	needed spool // each a neededBlob in JSON
}

const (
	blobUnread = -1
	blobFailed = -2 // and reported
)

type blobHash [16]byte

func hashBlob(object string) blobHash {
	sum := sha256.Sum256([]byte(object))
	return blobHash(sum[:])
}

// postpones reports whether an object must wait until all others are read.
func (x *exporter) postpones(object string) bool {
	return x.o.Class == "" && !x.late && isDependent(classOf(object))
}

// admit reports whether an object belongs into the export at this point.
func (x *exporter) admit(object string) bool {
	d, class := &x.dependents, classOf(object)
	switch {
	case x.postpones(object):
		d.hasBlobs = d.hasBlobs || class == binding.ClassBlob
		d.hasCode = d.hasCode || class == access.ClassFile
		return false
	case !x.late || class != binding.ClassBlob:
		return true
	}
	// A blob that is younger than the copy of its bucket would never be dropped after an import.
	_, owned := d.sizes[hashBlob(object)]
	key := object[len(class)+1:]
	return owned || x.o.Class == "" && !d.buckets[key[:max(0, strings.LastIndex(key, "/"))]]
}

// noteLine records the dependents that an exported line names, or that it is.
func (x *exporter) noteLine(l *Line) error {
	switch class, key, _ := strings.Cut(l.Object, "/"); {
	case class == access.ClassTable:
		x.dependents.hasCode = true
	case class == binding.ClassR2:
		return x.dependents.addBucket(key, l.JSON, x.o.Class == "")
	case class == binding.ClassBlob && x.late:
		// Decoding the pieces too would double the command's CPU time.
		if _, rest, ok := bytes.Cut(l.JSON, []byte(`{"key":"`+blobSizeKey+`","value":`)); ok {
			var size int64
			_ = json.NewDecoder(bytes.NewReader(rest)).Decode(&size) // 0 is reported as too short
			x.dependents.setSize(l.Object, size)
		}
	}
	return nil
}

func (d *dependents) setSize(object string, size int64) {
	hash := hashBlob(object)
	if _, owned := d.sizes[hash]; owned {
		d.sizes[hash] = size
	}
}

// addBucket records the blobs of the files and parts in a line of a bucket. With all, it adds those
// that only wait for their clean-up.
func (d *dependents) addBucket(bucket string, line []byte, all bool) error {
	var e struct{ Storage []record }
	if err := json.Unmarshal(line, &e); err != nil {
		return unreadable("export", err)
	}
	if d.buckets == nil {
		d.buckets, d.sizes = map[string]bool{}, map[blobHash]int64{}
	}
	d.buckets[bucket] = true
	for _, r := range e.Storage {
		for _, b := range r.listNeeded(bucket) {
			text, _ := json.Marshal(b) // it has a JSON form
			if err := d.needed.add(text); err != nil {
				return err
			}
			d.sizes[hashBlob(b.Object)], d.hasBlobs = blobUnread, true
		}
		if all {
			for _, object := range r.listRetired(bucket) {
				d.sizes[hashBlob(object)] = blobUnread
			}
		}
	}
	return nil
}

// readDependents adds the dependents of all that is exported so far.
func (x *exporter) readDependents(ctx context.Context) error {
	x.late = true
	d := &x.dependents
	if d.hasCode && !x.progress.NoCode {
		if err := x.readClass(ctx, access.ClassFile); err != nil {
			return err
		}
	}
	// The blobs of one bucket are read one by one: those of the others may be far more, or
	// forbidden to this caller.
	if d.hasBlobs && x.o.Key == "" {
		if err := x.readClass(ctx, binding.ClassBlob); err != nil {
			return err
		}
	}
	for text, err := range d.needed.lines() {
		var b neededBlob
		if err == nil {
			err = json.Unmarshal(text, &b)
		}
		if err == nil {
			err = x.requireBlob(ctx, &b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// requireBlob makes sure that a blob is exported whole, or else reported.
func (x *exporter) requireBlob(ctx context.Context, b *neededBlob) error {
	class, key, _ := strings.Cut(b.Object, "/")
	s, hash, sizes := int(x.ring.ShardOf(class, key)), hashBlob(b.Object), x.dependents.sizes
	if x.o.Key != "" && sizes[hash] == blobUnread {
		if err := x.read(ctx, ExportRequest{Shard: s, Class: class, Key: key}, true); err != nil {
			return err
		}
	}
	if size := sizes[hash]; size >= b.Size || size == blobFailed || x.lost[s] {
		return nil
	}
	sizes[hash] = blobFailed
	return x.give(Line{}, &Missing{b.Object, s, fmt.Errorf("%s needs this blob, which is gone or "+
		"incomplete; if the export has taken over an hour, repeat it without writes, and "+
		"otherwise %s", b.Owner, b.Remedy)})
}
