package s3test

import (
	"bytes"
	"crypto/md5"
	"errors"
	"fmt"
	"html"
	"io"
	"math"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/store/backup/bucket"
)

const pageSize = 1000 // as at AWS

// protocol speaks as much of S3 as a backup needs. It checks no signatures.
type protocol struct{ files bucket.Bucket }

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code,
		http.StatusText(status))
}

func (p protocol) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !strings.HasPrefix(r.URL.Path, "/test/") {
		refuse(w, http.StatusNotFound, "NoSuchBucket")
		return
	}
	var data []byte
	var err error
	switch ctx, q := r.Context(), describeRequest(r); q.Op {
	case "list":
		err = p.listPage(w, r)
	case "put":
		if data, err = io.ReadAll(r.Body); err == nil {
			err = p.files.Put(ctx, q.Name, data)
		}
		if err == nil {
			w.Header().Set("ETag", fmt.Sprintf(`"%x"`, md5.Sum(data)))
		}
	case "delete":
		if err = p.files.Delete(ctx, q.Name); err == nil {
			w.WriteHeader(http.StatusNoContent)
		}
	default:
		if data, err = p.files.Get(ctx, q.Name, 0, math.MaxInt64); err == nil {
			http.ServeContent(w, r, "", time.Now(), bytes.NewReader(data))
		}
	}
	if errors.Is(err, bucket.ErrNotFound) {
		refuse(w, http.StatusNotFound, "NoSuchKey")
	} else if err != nil {
		refuse(w, http.StatusInternalServerError, "InternalError")
	}
}

func (p protocol) listPage(w io.Writer, r *http.Request) error {
	dir, start := path.Split(r.FormValue("prefix"))
	entries, err := p.files.List(r.Context(), dir)
	if err != nil {
		return err
	}
	entries = slices.DeleteFunc(entries, func(e bucket.Entry) bool {
		return !strings.HasPrefix(e.Name, start) || e.Name < r.FormValue("continuation-token")
	})
	fmt.Fprint(w, "<ListBucketResult>")
	if len(entries) > pageSize {
		fmt.Fprintf(w, "<IsTruncated>true</IsTruncated><NextContinuationToken>%s"+
			"</NextContinuationToken>", html.EscapeString(entries[pageSize].Name))
		entries = entries[:pageSize]
	}
	for _, e := range entries {
		key := html.EscapeString(dir + e.Name)
		if e.Dir {
			fmt.Fprintf(w, "<CommonPrefixes><Prefix>%s/</Prefix></CommonPrefixes>", key)
		} else {
			fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified>"+
				"</Contents>", key, e.Size, e.Modified.UTC().Format(time.RFC3339Nano))
		}
	}
	fmt.Fprint(w, "</ListBucketResult>")
	return nil
}
