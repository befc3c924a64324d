package store

import (
	"bytes"
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/blob"
)

// Pebble's estimate of a deleted range leaves out blob files, and it takes a deleted key for one of
// average size. Deleted large values would look tiny, and stay on disk. So Reclaim draws stored
// values, each with a chance in proportion to its length, and looks up which of them are gone. The
// error depends neither on the sizes of the values nor on how they were deleted.
const (
	// stateSamples values measure a tenth of the state with a standard error of 0.7 % of it.
	stateSamples = 2048
	// sampleReadBytes is how many bytes of tables one measurement reads. It reads no blob file.
	sampleReadBytes = 256 << 20
)

// sample is a stored value that stands for weight bytes of keys and values.
type sample struct {
	key    []byte
	length int
	weight uint64
}

// tableSamples are kept as long as their table, which never changes.
type tableSamples struct {
	stride  uint64 // bytes for each sample
	live    []sample
	deleted uint64 // the weight of the samples that are gone
	checked uint64 // see newestDeletion; its result at the last look-up
}

// stateTable is a table of the shards' state.
type stateTable struct {
	*pebble.SSTableInfo
	level    int
	isBottom bool
}

// rawBytes returns the uncompressed size, with the values in blob files. It is 0 until Pebble has
// loaded the table's statistics.
func (t stateTable) rawBytes() uint64 { return t.TableStats.RawKeySize + t.TableStats.RawValueSize }

// newestDeletion returns the highest sequence number of the deleters that may hide values of t,
// or 0.
func (t stateTable) newestDeletion(deleters []stateTable) (newest uint64) {
	for _, d := range deleters {
		if d.level <= t.level && bytes.Compare(d.Smallest.UserKey, t.Largest.UserKey) <= 0 &&
			bytes.Compare(t.Smallest.UserKey, d.Largest.UserKey) <= 0 {
			newest = max(newest, uint64(d.LargestSeqNum))
		}
	}
	return newest
}

// measureDeletedShare returns the share of the tables' data that is known to be deleted. It reads
// only tables that lie under deletions. It reorders tables.
func measureDeletedShare(e *Engine, tables []stateTable) (float64, error) {
	var total, deletions uint64
	var deleters []stateTable
	known := make(map[uint64]*tableSamples)
	for _, t := range tables {
		if t.TableStats.NumEntries == 0 { // no statistics yet, so the total would be too small
			total += t.Size
		}
		total += t.rawBytes()
		known[uint64(t.FileNum)] = e.space.samples[uint64(t.FileNum)]
		if !t.isBottom && t.TableStats.NumDeletions > 0 {
			deleters = append(deleters, t)
			deletions += t.TableStats.NumDeletions
		}
	}
	e.space.samples = known

	// Tables of references tell the most for each byte that is read.
	slices.SortFunc(tables, func(a, b stateTable) int {
		return cmp.Compare(b.rawBytes()/max(b.Size, 1), a.rawBytes()/max(a.Size, 1))
	})
	stride := total/stateSamples + 1
	// Outside blob files, Pebble measures ranges well, and few keys cannot amount to much.
	onlyBlobs := deletions*leastBlobValue < total/leftoverShare
	hasFrozen := e.hasFrozen()

	var deleted, read uint64
	for _, t := range tables {
		newest := t.newestDeletion(deleters)
		if newest == 0 || t.rawBytes() == 0 || onlyBlobs && len(t.GetBlobReferenceFiles()) == 0 {
			continue
		}
		if hasFrozen && t.isBottom && t.TableStats.NumDeletions > 0 {
			continue // a compaction has kept these values for a frozen state, and would again
		}

		s := known[uint64(t.FileNum)]
		if (s == nil || s.stride > 4*stride) && read < sampleReadBytes {
			read += t.Size
			s = drawSamples(e, t, stride)
			known[uint64(t.FileNum)] = s
		}
		if s == nil {
			continue
		}
		if err := s.lookUp(e, newest); err != nil {
			return 0, err
		}
		deleted += s.deleted
	}
	return min(float64(deleted)/float64(max(total, 1)), 1), nil
}

func (e *Engine) hasFrozen() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.frozen) > 0
}

// drawSamples returns nil if it cannot read the table. Usually a compaction has just removed it.
// Damage is left to the scrub.
func drawSamples(e *Engine, t stateTable, stride uint64) *tableSamples {
	f, err := e.fs.Open(describeTable(e, t.SSTableInfo).path)
	if err != nil {
		return nil
	}
	defer f.Close()

	s := &tableSamples{stride: stride}
	random := rand.New(rand.NewPCG(uint64(t.FileNum), stride))
	err = readTable(pacedFile{f, func(int) error { return nil }}, func(r *sstable.Reader) error {
		blobs := sstable.TableBlobContext{References: newBlobIDs(t.GetBlobReferenceFiles())}
		it, err := r.NewIter(sstable.NoTransforms, nil, nil, blobs)
		if err != nil {
			return err
		}

		for kv := it.First(); kv != nil; kv = it.Next() {
			length := kv.V.Len()
			size := uint64(len(kv.K.UserKey) + length)
			if length > 0 && random.Uint64N(stride) < size {
				key := bytes.Clone(kv.K.UserKey)
				s.live = append(s.live, sample{key, length, max(size, stride)})
			}
		}
		return errors.Join(it.Error(), it.Close())
	})
	if err != nil {
		return nil
	}
	return s
}

// lookUp finds the samples that are gone, unless no deletion has come since the last time. A value
// of less than half the length counts as gone too: a deleted object may have been created again.
func (s *tableSamples) lookUp(e *Engine, newestDeletion uint64) error {
	if s.checked == newestDeletion {
		return nil
	}
	it, err := dbOf(e).NewIter(nil)
	if err != nil {
		return err
	}

	s.live = slices.DeleteFunc(s.live, func(v sample) bool {
		if err != nil {
			return false
		}
		if it.SeekPrefixGE(v.key) {
			if now := it.LazyValue(); now.Len() >= v.length/2 {
				return false
			}
		} else if err = it.Error(); err != nil {
			return false
		}
		s.deleted += v.weight
		return true
	})
	if err == nil {
		s.checked = newestDeletion
	}
	return cmp.Or(err, it.Close())
}

// blobIDs implements sstable.BlobReferences. It is generic because Pebble does not export ID.
type blobIDs[ID comparable] []ID

func newBlobIDs[ID comparable](ids []ID) blobIDs[ID] { return ids }

func (b blobIDs[ID]) BlobFileIDByID(i blob.ReferenceID) ID { return b[i] }

func (b blobIDs[ID]) IDByBlobFileID(id ID) (blob.ReferenceID, bool) {
	i := slices.Index(b, id)
	return blob.ReferenceID(i), i >= 0
}
