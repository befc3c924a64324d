package r2

import (
	"context"
	"encoding/base64"
	"strings"

	"github.com/ringfence/ringfence/actor"
)

const (
	maxList         = 1000
	maxListMetadata = 100
	listAhead       = 16 // entries per read; few, because the rest of a folder is skipped
)

type listRequest struct {
	Prefix     string `json:"prefix"`
	Delimiter  string `json:"delimiter"`
	StartAfter string `json:"startAfter"`
	Cursor     string `json:"cursor"`
	Limit      int    `json:"limit"`
	HTTP       bool   `json:"http"`   // include that metadata
	Custom     bool   `json:"custom"` // likewise
}

type page struct {
	Files   []File   `json:"files,omitempty"`
	Folders []string `json:"folders,omitempty"`
	Cursor  string   `json:"cursor,omitempty"` // encodes the least key of the next page, if any
}

// List returns a page of files and folders, in the order of their bytes. Its cost does not depend
// on the number of files within the folders.
func (b *bucket) List(ctx context.Context, q listRequest) (p page, _ error) {
	cursor, err := base64.RawURLEncoding.DecodeString(q.Cursor)
	switch {
	case err != nil || len(cursor) > maxKey+1:
		return p, errCursor
	case q.Limit < 1 || q.Limit > maxList:
		return p, errListLimit
	case len(q.Prefix) > maxKey:
		return p, nil
	case q.HTTP || q.Custom:
		q.Limit = min(q.Limit, maxListMetadata)
	}
	next := string(cursor)
	if after := q.StartAfter; after != "" {
		next = max(next, after[:min(len(after), maxKey)]+"\x00")
	}
	for {
		entries, err := b.storage.List(ctx, actor.ListOptions{Prefix: filePrefix + q.Prefix,
			Start: filePrefix + next, Limit: listAhead})
		for _, e := range entries {
			if e.Key[len(filePrefix):] < next {
				continue
			}
			if len(p.Files)+len(p.Folders) == q.Limit {
				p.Cursor = base64.RawURLEncoding.EncodeToString([]byte(next))
				return p, nil
			}
			if next, err = p.addEntry(q, e); err != nil {
				return p, err
			}
		}
		if len(entries) < listAhead {
			return p, err
		}
	}
}

// addEntry adds a file or its folder, and returns the least key after that.
func (p *page) addEntry(q listRequest, e actor.Entry) (next string, _ error) {
	key := e.Key[len(filePrefix):]
	if name, _, ok := strings.Cut(key[len(q.Prefix):], q.Delimiter); ok && q.Delimiter != "" {
		folder := q.Prefix + name + q.Delimiter
		p.Folders = append(p.Folders, folder)
		return folder + "\xff", nil // UTF-8 never has this byte
	}
	var f File
	if err := e.Decode(&f); err != nil {
		return "", err
	}
	f.Blobs = nil
	if !q.HTTP {
		f.HTTP, f.Expires = nil, nil
	}
	if !q.Custom {
		f.Custom = nil
	}
	p.Files = append(p.Files, f)
	return key + "\x00", nil
}
