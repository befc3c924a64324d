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
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"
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
		Transport:    regionTransport{answerTransport{progressTransport{network}}, creds},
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
	_, err := call(ctx, s.calls, func() (struct{}, error) {
		info, err := s.core.PutObject(ctx, s.bucket, s.prefix+name, bytes.NewReader(data),
			int64(len(data)), base64.StdEncoding.EncodeToString(weak[:]),
			hex.EncodeToString(strong[:]),
			// The option only turns off signing in chunks, which not all servers know.
			minio.PutObjectOptions{DisableContentSha256: true, ServerSideEncryption: s.encryption})
		if err == nil && info.ETag == "" {
			err = s.confirmStored(ctx, name, strong)
		}
		return struct{}{}, err
	})
	return failed("store", s, name, err)
}

// confirmStored reads a file back after an empty answer without an ETag, which a proxy sends too.
func (s *s3) confirmStored(ctx context.Context, name string, sum [sha256.Size]byte) error {
	there, err := s.get(ctx, name, 0, s3MaxFile)
	if err == ErrNotFound || err == nil && sha256.Sum256(there) != sum {
		return errContradicted
	}
	return err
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
	_, err := call(ctx, s.calls, func() (struct{}, error) { return struct{}{}, s.delete(ctx, name) })
	return failed("delete", s, name, err)
}

// delete accepts more than the 204 that AWS always answers, because other servers differ.
func (s *s3) delete(ctx context.Context, name string) error {
	err := s.core.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{})
	switch e := minio.ToErrorResponse(err); {
	case isNoSuchKey(e):
		return nil
	case e.StatusCode == http.StatusOK, e.StatusCode == http.StatusNotFound && !isFromS3(e):
		err = s.confirmMissing(ctx, name) // a proxy sends these too
	}
	if err == ErrNotFound {
		return nil
	}
	return err
}
