package r2

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

var large = bytes.Repeat([]byte("abc"), maxInline/2)

type world struct {
	*actortest.Object[*bucket]
	Client
	t *testing.T
}

func runWorld(t *testing.T, test func(*testing.T, world)) {
	synctest.Test(t, func(t *testing.T) {
		o := actortest.New[*bucket](t, NewClass(nil), "files", actortest.With(BlobClass))
		test(t, world{o, Client{o, "files"}, t})
	})
}

func (w world) expect(got, want error) {
	w.t.Helper()
	if !errors.Is(got, want) {
		w.t.Fatalf("got %v, want %v", got, want)
	}
}

func (w world) change(method string, arg, reply any) error {
	return stores.Change(w.t.Context(), w, method, arg, reply)
}

func (w world) put(key string, body []byte) File {
	w.t.Helper()
	f, err := w.Put(w.t.Context(), File{Key: key}, bytes.NewReader(body))
	w.expect(err, nil)
	return f
}

// writeBlob does an upload up to its commit.
func (w world) writeBlob() []extent {
	var q putRequest
	w.expect(w.writeBody(w.t.Context(), &q, bytes.NewReader(large)), nil)
	return q.File.Blobs
}

func (w world) read(blobs []extent) error {
	return w.Copy(w.t.Context(), io.Discard, &Found{File: File{Blobs: blobs}})
}

func (w world) expectBody(key string, want []byte) {
	w.t.Helper()
	found, err := w.Get(w.t.Context(), key)
	w.expect(err, nil)
	var got bytes.Buffer
	w.expect(w.Copy(w.t.Context(), &got, found), nil)
	if !bytes.Equal(got.Bytes(), want) {
		w.t.Fatalf("%s has %d wrong bytes, want %d", key, got.Len(), len(want))
	}
}

func (w world) expectOnly(keys ...string) {
	w.t.Helper()
	for key := range w.Stored() {
		if !slices.Contains(keys, key) && !strings.HasPrefix(key, stores.LedgerPrefix) {
			w.t.Errorf("the record %s is left", key)
		}
	}
}

func TestBlobsWithReadersOutliveTheirFilesByAnHour(t *testing.T) {
	runWorld(t, func(t *testing.T, w world) {
		replaced, deleted := w.put("a", large), w.put("b", large)
		w.expectBody("a", large)
		w.expectBody("b", large)
		w.put("a", []byte("small"))
		w.expect(w.Delete(t.Context(), "b"), nil)
		w.Advance(readTime - time.Second)
		w.put("a", large) // a new activation, whose later clean-up must not postpone the others
		w.expect(w.read(slices.Concat(replaced.Blobs, deleted.Blobs)), nil)
		w.Advance(time.Minute)
		w.expect(w.read(replaced.Blobs), errNoBlob)
		w.expect(w.read(deleted.Blobs), errNoBlob)
		w.Advance(2 * noteTime)
		w.expectBody("a", large)
		w.expectOnly("file/a")
	})
}

func TestACommitNeedsItsNote(t *testing.T) {
	runWorld(t, func(t *testing.T, w world) {
		late, owned := w.writeBlob(), w.put("a", large).Blobs
		w.expect(w.Call(t.Context(), "Abandon", owned, nil), nil)
		w.Advance(noteTime + time.Minute)
		for _, blobs := range [][]extent{late, owned} {
			w.expect(w.change("Put", putRequest{File: File{Key: "b", Blobs: blobs}}, nil), errNoNote)
		}
		w.expect(w.read(late), errNoBlob)
		err := w.openBlob(late[0].ID).Call(t.Context(), "Append", piece{pieceSize, large}, nil)
		w.expect(err, errNoNote)
		w.expectBody("a", large)
		w.expectOnly("file/a")
	})
}

func TestRefusedWritesLeaveNothing(t *testing.T) {
	runWorld(t, func(t *testing.T, w world) {
		w.put("a", large)
		w.expect(w.Delete(t.Context(), "a", "\xff"), errKey)
		_, err := w.Put(t.Context(), File{Key: "a"}, io.MultiReader(
			bytes.NewReader(make([]byte, pieceSize+1)), iotest.ErrReader(io.ErrUnexpectedEOF)))
		w.expect(err, io.ErrUnexpectedEOF)
		unmet := w.writeBlob()
		w.expect(w.change("Put", putRequest{File: File{Key: "a", Blobs: unmet},
			OnlyIf: condition{NoneMatch: []string{"*"}}}, nil), nil)
		w.Advance(readTime + time.Minute)
		w.expect(w.read(unmet), errNoBlob)
		w.expectBody("a", large)
		w.expectOnly("file/a")
	})
}

func TestAnUploadSurvivesAMoveAtAnyPoint(t *testing.T) {
	runWorld(t, func(t *testing.T, w world) {
		for n := 1; n <= 30; n++ {
			w.MoveAt(n)
			w.put("a", large[n:])
			w.expectBody("a", large[n:])
		}
		w.Advance(readTime + time.Minute)
		w.expectBody("a", large[30:])
		w.expectOnly("file/a")
	})
}

func TestUnusedPartsAreDropped(t *testing.T) {
	for _, end := range []string{"complete", "abort", "forget"} {
		runWorld(t, func(t *testing.T, w world) {
			q := uploadRequest{Key: "a", Parts: []part{{Number: 1}}}
			w.expect(w.change("Begin", File{Key: "a"}, &q.Upload), nil)
			add := func(n int, blobs []extent) []extent {
				q.Part = part{Number: n, Blobs: blobs}
				w.expect(w.change("PutPart", q, nil), nil)
				return blobs
			}
			replaced, first := add(1, w.writeBlob()), add(1, w.writeBlob())
			spare := add(9999, w.writeBlob())
			q.Part.Blobs = []extent{{Size: MaxFile}}
			w.expect(w.change("PutPart", q, nil), ErrTooLarge)
			want := errNoBlob
			switch end {
			case "complete":
				w.Advance(2 * noteTime)
				w.expect(w.change("Complete", q, nil), nil)
				want = nil
			case "abort":
				for n := range sweepBatch {
					add(2+n, nil)
				}
				w.expect(w.Call(t.Context(), "Abort", q, nil), nil)
			default:
				w.Advance(uploadTime)
			}
			w.Advance(readTime + time.Minute)
			w.expect(w.change("Complete", q, nil), errNoUpload)
			w.expect(w.read(first), want)
			w.expect(w.read(replaced), errNoBlob)
			w.expect(w.read(spare), errNoBlob)
			w.expectOnly("file/a")
		})
	}
}

func TestPagesHaveEachFileAndFolderOnce(t *testing.T) {
	runWorld(t, func(t *testing.T, w world) {
		want := []string{"a/"}
		for i := range 2*listAhead + 1 {
			w.put(fmt.Sprint("a/", i), nil)
			want = append(want, w.put(fmt.Sprintf("b%02d", i), nil).Key)
		}
		for _, limit := range []int{1, listAhead, maxList} {
			var got []string
			for q, more := (listRequest{Delimiter: "/", Limit: limit}), true; more; {
				p, err := actor.Call[page](t.Context(), w, "List", q)
				w.expect(err, nil)
				got = append(got, p.Folders...)
				for _, f := range p.Files {
					got = append(got, f.Key)
				}
				q.Cursor, more = p.Cursor, p.Cursor != ""
			}
			if !slices.Equal(got, want) {
				t.Errorf("pages of %d have %q", limit, got)
			}
		}
	})
}

func TestWrongClockDropsNoBlob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var far atomic.Bool
		o := actortest.New[*bucket](t, NewClass(far.Load), "files", actortest.With(BlobClass))
		w := world{o, Client{o, "files"}, t}
		old := w.put("a", large)
		w.expect(w.Delete(t.Context(), "a"), nil)
		far.Store(true)
		w.Advance(2 * readTime)
		w.expect(w.read(old.Blobs), nil)
		far.Store(false)
		w.Advance(2 * readTime)
		w.expect(w.read(old.Blobs), errNoBlob)
	})
}
