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
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/ringfence/ringfence/store/backup/internal/transfer"
)

const (
	s3Attempts = 4       // of one request, within about a second; package backup goes on from there
	s3MaxFile  = 5 << 30 // the most that one upload can store
)

// s3 is a bucket on a server that speaks S3. It uses only what all of them have: plain uploads,
// ranges, listings and deletions.
type s3 struct {
	s3URL
	core       *minio.Core
	encryption encrypt.ServerSide // may be nil
	calls      calls              // the library ignores the context while it waits for keys
}

func openS3(text string) (Bucket, error) {
	u, err := parseS3(text)
	if err != nil {
		return nil, err
	}
	network, err := minio.DefaultTransport(!strings.HasPrefix(u.endpoint, "http://"))
	if err != nil {
		return nil, err
	}
	network.ResponseHeaderTimeout = 0 // it would run while an upload is still in the send buffer
	return newS3(u, network)
}

func newS3(u s3URL, network http.RoundTripper) (Bucket, error) {
	k := &keys{}
	if u.role {
		k.role = &credentials.IAM{Client: &http.Client{Transport: network, Timeout: time.Minute}}
	}
	scheme, host, _ := strings.Cut(cmp.Or(u.endpoint, "https://s3.amazonaws.com"), "://")
	creds := credentials.New(k)
	core, err := minio.NewCore(host, &minio.Options{
		Creds: creds, Secure: scheme == "https", MaxRetries: s3Attempts,
		Region:       cmp.Or(u.region, setting("AWS_REGION"), setting("AWS_DEFAULT_REGION")),
		Transport:    regionTransport{progressTransport{network}, creds},
		BucketLookup: styles[u.style],
	})
	if err != nil {
		return nil, fmt.Errorf("its endpoint is malformed: %w", err)
	}
	// The library prefers the dual-stack hosts of AWS, which a private DNS may not have.
	core.SetS3EnableDualstack(strings.Contains(host, ".dualstack."))
	s := &s3{s3URL: u, core: core, calls: newCalls(explainS3Error, s3ErrorMayPass)}
	switch u.sse {
	case sseS3:
		s.encryption = encrypt.NewSSE()
	case sseKMS:
		s.encryption, err = encrypt.NewSSEKMS(u.kmsKey, nil)
	}
	return s, err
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
			minio.PutObjectOptions{DisableContentSha256: true, ServerSideEncryption: s.encryption})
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

// get continues a download that breaks off, as long as each attempt brings bytes. A name never has
// other bytes, so the pieces fit.
func (s *s3) get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	data, err := s.getRange(ctx, name, offset, length)
	for more := data; len(more) > 0 && transfer.IsTemporary(err); {
		have := int64(len(data))
		more, err = s.getRange(ctx, name, offset+have, length-have)
		data = append(data, more...)
	}
	if err != nil {
		return nil, err
	}
	return data, nil
}

// confirmMissing checks a 404 that is not in the words of S3. A proxy that has lost its server
// sends that too, and a restore that believed it would go back to an older restore point.
func (s *s3) confirmMissing(ctx context.Context, name string) error {
	options := minio.ListObjectsOptions{Prefix: s.prefix + name, FetchOwner: new(false)}
	for o := range s.core.ListObjectsIter(ctx, s.bucket, options) {
		if o.Err != nil {
			return o.Err
		} else if o.Key == options.Prefix {
			return minio.ErrorResponse{StatusCode: http.StatusNotFound, Code: "404 Not Found"}
		}
	}
	return cmp.Or(ctx.Err(), ErrNotFound)
}

// getRange returns the bytes that have arrived, also with an error.
func (s *s3) getRange(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	var o minio.GetObjectOptions
	if err := o.SetRange(offset, offset+max(length, 1)-1); err != nil { // no range is empty
		return nil, err
	}
	body, _, header, err := s.core.GetObject(ctx, s.bucket, s.prefix+name, o)
	switch e := minio.ToErrorResponse(err); {
	case e.StatusCode == http.StatusRequestedRangeNotSatisfiable: // the file ends before offset
		return nil, nil
	case e.Code == minio.NoSuchKey && !isFromS3(e):
		return nil, s.confirmMissing(ctx, name)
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
	data, err := io.ReadAll(io.LimitReader(body, length))
	if err == nil && int64(len(data)) < min(length, rangeSize(header)) {
		// A body with neither a length nor chunks ends without an error when it breaks off.
		err = transfer.MarkTemporary(io.ErrUnexpectedEOF)
	}
	return data, err
}

// rangeSize returns how many bytes the Content-Range of an answer announces, or 0.
func rangeSize(header http.Header) int64 {
	var first, last int64
	if _, err := fmt.Sscanf(header.Get("Content-Range"), "bytes %d-%d/", &first, &last); err != nil {
		return 0
	}
	return last - first + 1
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
