package wranglerapi

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"mime/multipart"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
)

const (
	purposeAssets = "assets"
	// sessionTime is the life of a session's ticket. It is less than deploy.StoreTime, so that the
	// first files of a long upload are still there when its deployment asks for them.
	sessionTime = time.Hour
	// A bucket is what Wrangler sends in one request. A larger file has one of its own.
	bucketBytes = 8 << 20
	bucketFiles = 500
	maxPath     = 4 << 10
)

// listAssetRoutes returns the endpoints to which Wrangler sends assets, before it sends the code.
func (s *Server) listAssetRoutes() []route {
	return []route{
		{pattern: "POST " + script + "/assets-upload-session", right: access.Deploy,
			answer: s.beginAssets},
		{pattern: "POST " + account + "/workers/assets/upload", right: access.Deploy,
			answer: s.storeAssets, purpose: purposeAssets},
	}
}

// beginAssets takes the list of a version's assets, and returns those that the cluster lacks.
func (s *Server) beginAssets(q *request) (any, error) {
	expires := time.Now().Add(sessionTime)
	if err := s.intake.reserve(q, maxJSON); err != nil {
		return nil, err
	}
	assets, err := q.readManifest()
	if err != nil {
		return nil, fmt.Errorf("cannot deploy %s: %w", q.worker, err)
	}
	earlier, err := s.pruneSessions(q.Context(), q.worker)
	if err == nil {
		err = s.reuseAssets(q, assets, earlier)
	}
	if err != nil {
		return nil, err
	}
	id, err := s.writeSession(q.Context(), q.worker, assets)
	if err != nil {
		return nil, err
	}
	jwt, err := q.issueTicket(purposeAssets, id, expires)
	return map[string]any{"jwt": jwt, "buckets": assets.listBuckets()}, err
}

func (q *request) readManifest() (assetList, error) {
	var body struct {
		Manifest map[string]deploy.StoredFile // with Wrangler's hashes
	}
	if err := q.readJSON(&body); err != nil {
		return nil, err
	}
	if err := (&deploy.Upload{Assets: &deploy.Assets{Stored: body.Manifest}}).Check(); err != nil {
		return nil, err
	}
	assets := assetList{}
	for path, f := range body.Manifest {
		a := assets[f.Hash]
		if !strings.HasPrefix(path, "/") || len(path) > maxPath || f.Size < 0 ||
			f.Hash == "" || len(f.Hash) > 64 || a.Paths != nil && a.Size != f.Size {
			return nil, fmt.Errorf("the asset %.200q has an invalid path, hash or size", path)
		}
		assets[f.Hash] = asset{Paths: append(a.Paths, path), Size: f.Size}
	}
	return assets, nil
}

// reuseAssets finds the assets that the Worker's earlier sessions have stored, and holds them. It
// takes none of another Worker: nothing checks that Wrangler's hashes fit the contents.
func (s *Server) reuseAssets(q *request, assets assetList, pages []string) error {
	known, err := s.readPages(q.Context(), pages)
	if err != nil {
		return err
	}
	var theirs, ours []string
	for hash, a := range assets {
		if old := known[hash]; old.Stored != "" && old.Size == a.Size {
			theirs, ours = append(theirs, hash), append(ours, old.Stored)
		}
	}
	held, err := deploy.HoldFiles(q.Context(), q.client, ours)
	for i, hash := range theirs {
		a := assets[hash]
		if held[i] {
			a.Stored = ours[i]
			assets[hash] = a
		}
	}
	return err
}

// listBuckets returns Wrangler's hashes of the assets that are not stored.
func (l assetList) listBuckets() [][]string {
	buckets, size := [][]string{}, 0
	for _, hash := range slices.Sorted(maps.Keys(l)) {
		a, last := l[hash], len(buckets)-1
		switch {
		case a.Stored != "":
		case last < 0 || len(buckets[last]) == bucketFiles || size+a.Size > bucketBytes:
			buckets, size = append(buckets, []string{hash}), a.Size
		default:
			buckets[last], size = append(buckets[last], hash), size+a.Size
		}
	}
	return buckets
}

// storeAssets takes a bucket. Its ticket also serves as the one that comes with the code, where
// findAssets checks that all buckets have arrived.
func (s *Server) storeAssets(q *request) (any, error) {
	var hashes []string
	var contents [][]byte
	err := s.intake.readParts(q, func(part *multipart.Part, text []byte) error {
		content, err := base64.StdEncoding.AppendDecode(nil, text)
		hashes, contents = append(hashes, part.FormName()), append(contents, content)
		return err
	})
	if err != nil {
		return nil, err
	}
	assets, pages, err := s.readSession(q.Context(), q.ticket.Data)
	if err != nil {
		return nil, err
	}
	for i, hash := range hashes {
		if a, ok := assets[hash]; !ok || a.Size != len(contents[i]) {
			return nil, fmt.Errorf("cannot take the asset %.64q: it is not as it was listed; "+
				"deploy again when the build has ended", hash)
		}
	}
	files, err := deploy.StoreFiles(q.Context(), q.client, contents)
	if err != nil {
		return nil, err
	}
	stored := map[string]string{}
	for i, hash := range hashes {
		stored[hash] = files[i].Hash
	}
	for key, page := range pages {
		if slices.ContainsFunc(hashes, func(hash string) bool { return page[hash].Paths != nil }) {
			if err := s.noteStored(q.Context(), key, stored); err != nil {
				return nil, err
			}
		}
	}
	jwt, _ := strings.CutPrefix(q.Header.Get("Authorization"), "Bearer ")
	return map[string]string{"jwt": jwt}, nil
}

// findAssets returns the files of a session that is complete, by their paths.
func (s *Server) findAssets(q *request, jwt string) (map[string]deploy.StoredFile, error) {
	t, err := s.openTicket(jwt, purposeAssets)
	if err != nil {
		return nil, err
	} else if t.Worker != q.worker {
		return nil, errTicket
	}
	assets, _, err := s.readSession(q.Context(), t.Data)
	files := map[string]deploy.StoredFile{}
	for _, a := range assets {
		if a.Stored == "" {
			return nil, errors.New("some assets were not uploaded; run the command again")
		}
		for _, path := range a.Paths {
			files[path] = deploy.StoredFile{Hash: a.Stored, Size: a.Size}
		}
	}
	return files, err
}
