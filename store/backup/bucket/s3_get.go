package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/ringfence/ringfence/store/backup/internal/transfer"
)

// errContradicted is for an answer that a proxy could have sent too, and that has proved wrong.
var errContradicted = transfer.MarkTemporary(
	errors.New("the answer does not match what the bucket has, and may be a proxy's"))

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

// getRange returns the bytes that have arrived, also with an error.
//
// A proxy that has lost its server sends a 404 or a web page, and may even apply the range to that
// page. A restore that believed it would take the file for missing or damaged, and go back to an
// older restore point. So a listing must confirm each answer that is not clearly from S3.
func (s *s3) getRange(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	var o minio.GetObjectOptions
	if err := o.SetRange(offset, offset+max(length, 1)-1); err != nil { // no range is empty
		return nil, err
	}
	body, info, header, err := s.core.GetObject(ctx, s.bucket, s.prefix+name, o)
	switch e := minio.ToErrorResponse(err); {
	case e.StatusCode == http.StatusRequestedRangeNotSatisfiable && isFromS3(e):
		return nil, nil // the file ends before offset
	case e.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return nil, s.confirmSize(ctx, name, 0, offset)
	case isNoSuchKey(e):
		return nil, ErrNotFound
	case e.StatusCode == http.StatusNotFound && !isFromS3(e):
		return nil, s.confirmMissing(ctx, name)
	case err != nil:
		return nil, err
	}
	defer body.Close()

	first, size, isRange := parseRange(header.Get("Content-Range"))
	switch {
	case !isRange:
		return s.readWhole(ctx, name, body, info.Size, offset, length)
	case first != offset:
		return nil, errNotS3
	case strings.HasPrefix(info.ContentType, "text/html"): // some servers guess the type of a file
		if err := s.confirmSize(ctx, name, size, size); err != nil {
			return nil, err
		}
	}

	data, err := io.ReadAll(io.LimitReader(body, length))
	if err == nil && int64(len(data)) < min(length, size-offset) {
		err = errCut // a body with neither a length nor chunks breaks off without an error
	}
	return data, err
}

// parseRange returns the first byte of a Content-Range, and the size of the file. If the server
// does not know the size, the range's end stands for it.
func parseRange(text string) (first, size int64, ok bool) {
	var last int64
	n, _ := fmt.Sscanf(text, "bytes %d-%d/%d", &first, &last, &size)
	return first, max(size, last+1), n >= 2
}

// readWhole takes a range from an answer that has the whole file, as a caching proxy may send it.
// size is negative if the answer does not announce it.
func (s *s3) readWhole(ctx context.Context, name string, body io.Reader,
	size, offset, length int64) ([]byte, error) {
	skipped, err := io.Copy(io.Discard, io.LimitReader(body, offset))
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(body, length))
	if err != nil {
		return nil, err
	}

	if size < 0 {
		rest, err := io.Copy(io.Discard, io.LimitReader(body, s3MaxFile))
		if err != nil {
			return nil, err
		}
		size = skipped + int64(len(data)) + rest
	}
	if err := s.confirmSize(ctx, name, size, size); err != nil {
		return nil, err
	}
	return data, nil
}

// confirmSize returns nil if a listing has the file, with a size from least to most.
func (s *s3) confirmSize(ctx context.Context, name string, least, most int64) error {
	size, err := s.listedSize(ctx, name)
	if err == nil && (size < least || size > most) {
		return errContradicted
	}
	return err
}

// confirmMissing returns ErrNotFound if a listing lacks the file, and otherwise another error.
func (s *s3) confirmMissing(ctx context.Context, name string) error {
	_, err := s.listedSize(ctx, name)
	return cmp.Or(err, errContradicted)
}

func (s *s3) listedSize(ctx context.Context, name string) (int64, error) {
	options := minio.ListObjectsOptions{Prefix: s.prefix + name, FetchOwner: new(false)}
	for o := range s.core.ListObjectsIter(ctx, s.bucket, options) {
		if o.Err != nil || o.Key == options.Prefix {
			return o.Size, o.Err
		}
	}
	return 0, cmp.Or(ctx.Err(), ErrNotFound)
}
