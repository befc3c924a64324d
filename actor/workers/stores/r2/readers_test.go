package r2

import (
	"fmt"
	"testing"
	"time"
)

func TestVersionsWithoutReadersAreDroppedAfterAMinute(t *testing.T) {
	for _, pause := range []time.Duration{10 * time.Second, 5 * time.Minute} {
		runWorld(t, func(t *testing.T, w world) {
			var versions []File
			for i := range 10 {
				versions = append(versions, w.put("room", large))
				w.expect(w.Call(t.Context(), "Head", "room", nil), nil)
				unmet := getRequest{Key: "room", OnlyIf: condition{NoneMatch: []string{"*"}}}
				w.expect(w.Call(t.Context(), "Get", unmet, nil), nil)
				if i == 4 {
					w.expectBody("room", large)
				}
				w.Advance(pause)
			}
			w.expect(w.Delete(t.Context(), "room"), nil)
			w.Advance(unreadTime + time.Second)
			for i, f := range versions {
				want := errNoBlob
				if i == 4 {
					want = nil
				}
				w.expect(w.read(f.Blobs), want)
			}
		})
	}
}

func TestNewOwnerAssumesThatOldVersionsHaveReaders(t *testing.T) {
	runWorld(t, func(t *testing.T, w world) {
		retired, inherited := w.put("a", large), w.put("a", large)
		w.Move()
		own := w.put("a", large)
		w.put("a", large)
		w.Advance(readTime - time.Second)
		w.expect(w.read(retired.Blobs), errNoBlob)
		w.expect(w.read(inherited.Blobs), nil)
		w.expect(w.read(own.Blobs), errNoBlob)
	})
}

func TestRefusedDeletionDoesNotShortenARead(t *testing.T) {
	runWorld(t, func(t *testing.T, w world) {
		f := w.put("a", large)
		w.expect(w.Delete(t.Context(), "a", "\xff"), errKey)
		w.expectBody("a", large)
		w.expect(w.Delete(t.Context(), "a"), nil)
		w.Advance(readTime - time.Second)
		w.expect(w.read(f.Blobs), nil)
	})
}

func TestUploadsWithoutReadersAreDroppedAfterAMinute(t *testing.T) {
	runWorld(t, func(t *testing.T, w world) {
		q := uploadRequest{Key: "a", Parts: []part{{Number: 1}}}
		addPart := func() []extent {
			q.Part = part{Number: 1, Blobs: w.writeBlob()}
			w.expect(w.change("PutPart", q, nil), nil)
			return q.Part.Blobs
		}
		w.expect(w.change("Begin", File{Key: "a"}, &q.Upload), nil)
		replaced, completed := addPart(), addPart()
		w.expect(w.change("Complete", q, nil), nil)
		w.put("a", nil)
		w.expect(w.change("Begin", File{Key: "a"}, &q.Upload), nil)
		aborted, abandoned := addPart(), w.writeBlob()
		w.expect(w.Call(t.Context(), "Abort", q, nil), nil)
		w.expect(w.Call(t.Context(), "Abandon", abandoned, nil), nil)
		w.Advance(unreadTime + time.Second)
		for _, blobs := range [][]extent{replaced, completed, aborted, abandoned} {
			w.expect(w.read(blobs), errNoBlob)
		}
		w.expectOnly("file/a")
	})
}

func TestBucketRemembersABoundedNumberOfBlobs(t *testing.T) {
	var u unreadBlobs
	name := func(i int) []extent { return []extent{{ID: fmt.Sprint(i)}} }
	const n = 5*maxUnread + 1
	for i := range n {
		u.add(name(i), time.Unix(1, 0))
	}
	if kept := len(u.newer) + len(u.older); kept > 2*maxUnread || u.hasAll(name(0), time.Time{}) ||
		!u.hasAll(name(n-maxUnread), time.Time{}) {
		t.Errorf("it remembers too many blobs, or the wrong ones: %d", kept)
	}
}
