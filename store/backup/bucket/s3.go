package bucket

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	s3Attempts = 4       // of one request, within about a second; callers try again after that
	s3MaxFile  = 5 << 30 // the most that one upload can store
)

// s3 is a bucket on a server that speaks S3. It uses only what all of them have: plain uploads,
// ranges, listings and deletions.
type s3 struct {
	s3URL
	core  *minio.Core
	calls calls // the library waits for keys under a lock, whatever the context says
}

func openS3(text string) (Bucket, error) {
	u, err := parseS3(text)
	if err != nil {
		return nil, err
	}
	k := &keys{}
	if u.role {
		k.role = &credentials.IAM{}
	}
	scheme, host, _ := strings.Cut(cmp.Or(u.endpoint, "https://s3.amazonaws.com"), "://")
	core, err := minio.NewCore(host, &minio.Options{
		Creds: credentials.New(k), Secure: scheme == "https", MaxRetries: s3Attempts,
		Region: cmp.Or(u.region, setting("AWS_REGION"), setting("AWS_DEFAULT_REGION")),
	})
	if err != nil {
		return nil, fmt.Errorf("its endpoint is malformed: %w", err)
	}
	return &s3{u, core, newCalls(explainS3Error)}, nil
}

func (s *s3) Put(ctx context.Context, name string, data []byte) error {
	if err := checkName(name); err != nil {
		return failed("store", s, name, err)
	}
	// With these sums the server refuses bytes that were damaged on the way, or that a caller
	// changes after it has given up.
	weak, strong := md5.Sum(data), sha256.Sum256(data)
	_, err := call(ctx, s.calls, func() (minio.UploadInfo, error) {
		return s.core.PutObject(ctx, s.bucket, s.prefix+name, bytes.NewReader(data),
			int64(len(data)), base64.StdEncoding.EncodeToString(weak[:]),
			hex.EncodeToString(strong[:]),
			// The option only turns off signing in chunks, which not all servers know.
			minio.PutObjectOptions{DisableContentSha256: true})
	})
	return failed("store", s, name, err)
}

func (s *s3) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	if err := checkRange(name, offset, length); err != nil {
		return nil, failed("read", s, name, err)
	}
	data, err := call(ctx, s.calls, func() ([]byte, error) {
		return s.get(ctx, name, min(offset, s3MaxFile), min(length, s3MaxFile))
	})
	return data, failed("read", s, name, err)
}

func (s *s3) get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	var o minio.GetObjectOptions
	if err := o.SetRange(offset, offset+max(length, 1)-1); err != nil { // no range is empty
		return nil, err
	}
	body, _, header, err := s.core.GetObject(ctx, s.bucket, s.prefix+name, o)
	switch e := minio.ToErrorResponse(err); {
	case e.StatusCode == http.StatusRequestedRangeNotSatisfiable: // the file ends before offset
		return nil, nil
	case e.Code == minio.NoSuchKey:
		return nil, ErrNotFound
	case err != nil:
		return nil, err
	}
	defer body.Close()
	if header.Get("Content-Range") == "" { // a proxy may answer with the whole file
		if _, err := io.CopyN(io.Discard, body, offset); err != nil && err != io.EOF {
			return nil, err
		}
	}
	return io.ReadAll(io.LimitReader(body, length))
}

func (s *s3) List(ctx context.Context, dir string) ([]Entry, error) {
	dir, err := checkDir(dir)
	if err != nil {
		return nil, failed("list", s, dir, err)
	}
	prefix := s.prefix
	if dir != "" {
		prefix += dir + "/"
	}
	entries, err := call(ctx, s.calls, func() ([]Entry, error) { return s.list(ctx, prefix) })
	return entries, failed("list", s, dir, err)
}

func (s *s3) list(ctx context.Context, prefix string) (entries []Entry, _ error) {
	options := minio.ListObjectsOptions{Prefix: prefix, FetchOwner: new(false)}
	for o := range s.core.ListObjectsIter(ctx, s.bucket, options) {
		if o.Err != nil {
			return nil, o.Err
		}
		switch name, _, isDir := strings.Cut(strings.TrimPrefix(o.Key, prefix), "/"); {
		case hidden(name): // also the directory itself, which some servers list
		case isDir:
			entries = append(entries, Entry{Name: name, Dir: true})
		default:
			entries = append(entries, Entry{Name: name, Size: o.Size, Modified: o.LastModified})
		}
	}
	// The library ends a listing without an error when ctx ends. Taken for the whole, it would
	// make a restore go back to an older moment.
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return sorted(entries), nil
}

func (s *s3) Delete(ctx context.Context, name string) error {
	if err := checkName(name); err != nil {
		return failed("delete", s, name, err)
	}
	_, err := call(ctx, s.calls, func() (struct{}, error) {
		err := s.core.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{})
		if e := minio.ToErrorResponse(err); e.Code == minio.NoSuchKey ||
			e.StatusCode == http.StatusOK {
			err = nil // AWS answers 204 in both cases, and other servers do not
		}
		return struct{}{}, err
	})
	return failed("delete", s, name, err)
}
