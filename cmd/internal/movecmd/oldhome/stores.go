package oldhome

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/ringfence/ringfence/cmd/internal/workers/r2folder"
)

const listLimit = 1000

// MaxValues is the most keys for one call of GetValues. A request may use KV 1,000 times, but must
// fit into the CPU time too.
const MaxValues = 100

type listRequest struct {
	request
	Cursor string `json:"cursor,omitempty"`
	Limit  int    `json:"limit"`
}

func (r *Route) list(ctx context.Context, op string, s Store, cursor string, reply any) error {
	return r.ask(ctx, func(failures int) any {
		return listRequest{request{op, s}, cursor, shrink(listLimit, failures)}
	}, decodeInto(reply))
}

// Key is a key of KV.
type Key struct {
	Name       string `json:"name"`
	Expiration int64  `json:"expiration,omitempty"` // Unix seconds
	Metadata   string `json:"metadata,omitempty"`   // JSON
}

// ListKeys returns a page of keys, and the cursor of the next one. The first and last are empty.
func (r *Route) ListKeys(ctx context.Context, kv Store, cursor string) ([]Key, string, error) {
	var page struct {
		Keys   []Key
		Cursor string
	}
	err := r.list(ctx, "listKeys", kv, cursor, &page)
	return page.Keys, page.Cursor, err
}

// ValueRequest asks for the value of a key, unless it has the digest Known.
type ValueRequest struct {
	Name  string `json:"name"`
	Known string `json:"known,omitempty"`
}

// Value is the value of a key.
type Value struct {
	Error  string
	Digest string // SHA-256
	Size   int64
	Value  []byte // nil if it is known, or so large that it needs CopyValue
}

// GetValues returns the values of the first keys, and at least one. An absent key has nil.
func (r *Route) GetValues(ctx context.Context, kv Store,
	keys []ValueRequest) (values []*Value, _ error) {
	count := 0
	err := r.ask(ctx, func(failures int) any {
		count = shrink(len(keys), failures)
		return struct {
			request
			Keys []ValueRequest `json:"keys"`
		}{request{"getValues", kv}, keys[:count]}
	}, func(response *http.Response) error {
		values = nil
		if err := decodeInto(&values)(response); err != nil {
			return err
		}
		if len(values) != count {
			return fmt.Errorf("got %d values instead of %d", len(values), count)
		}

		// KV may be limiting its rate. So a key fails only once it has failed first in its request.
		for i, v := range values {
			if v != nil && v.Error != "" && i == 0 {
				return routeError(v.Error)
			} else if v != nil && v.Error != "" {
				values = values[:i]
				break
			}
		}
		return nil
	})
	return values, err
}

type keyRequest struct {
	request
	Key  string `json:"key"`
	Head bool   `json:"head,omitempty"`
}

// CopyValue passes the value of a key to read, once for each attempt. An absent key looks empty.
func (r *Route) CopyValue(ctx context.Context, kv Store, key string,
	read func(io.Reader) error) error {
	return r.ask(ctx, fixed(keyRequest{request: request{"getValue", kv}, Key: key}),
		func(response *http.Response) error { return read(response.Body) })
}

// File is a file of R2. A list leaves out its HTTP and custom metadata.
type File struct {
	r2folder.Metadata
	Version string `json:"version"`
}

// ListFiles is like ListKeys.
func (r *Route) ListFiles(ctx context.Context, r2 Store, cursor string) ([]File, string, error) {
	var page struct {
		Files  []File
		Cursor string
	}
	err := r.list(ctx, "listFiles", r2, cursor, &page)
	return page.Files, page.Cursor, err
}

// CopyFile passes a file to read, once for each attempt. An absent file is nil. If onlyHead is set,
// the content is empty.
func (r *Route) CopyFile(ctx context.Context, r2 Store, key string, onlyHead bool,
	read func(*File, io.Reader) error) error {
	return r.ask(ctx, fixed(keyRequest{request{"getFile", r2}, key, onlyHead}),
		func(response *http.Response) error {
			var f *File
			about, err := base64.StdEncoding.DecodeString(response.Header.Get("Ringfence-File"))
			if err == nil {
				err = json.Unmarshal(about, &f)
			}
			if err != nil {
				return fmt.Errorf("cannot read the file's metadata: %w", err)
			}
			return read(f, response.Body)
		})
}
