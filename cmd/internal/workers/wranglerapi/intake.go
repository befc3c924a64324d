package wranglerapi

import (
	"context"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/transport"
)

const (
	// maxForm bounds a multipart body: a bundle with its source map, or an asset in base64.
	maxForm  = 64 << 20
	maxParts = 10_000
	// intakeBytes bounds the bodies that a node holds at once. Each counts as leastWeight or more.
	intakeBytes = 4 * maxForm
	leastWeight = 4 << 20
	intakeWait  = 30 * time.Second
)

// intake bounds the memory of a node's uploads.
type intake struct {
	bytes *semaphore.Weighted
	// bundler admits one upload at a time, since bundling takes many times the size of the code.
	bundler *semaphore.Weighted
}

func newIntake() *intake {
	room := memory.Pool(intakeBytes, maxForm)
	return &intake{semaphore.NewWeighted(room), semaphore.NewWeighted(1)}
}

func (q *request) awaitRoom(room *semaphore.Weighted, weight int64) error {
	ctx, cancel := context.WithTimeout(q.Context(), intakeWait)
	defer cancel()
	if room.Acquire(ctx, weight) != nil {
		return transport.Refuse(transport.CodeBusy,
			"cannot take the upload: the node is busy with others; try again")
	}
	return nil
}

var errLargeForm = refuse(http.StatusRequestEntityTooLarge, codeInvalid, "cannot take the upload: "+
	"it has over %d MiB or %d parts; make large files assets, or turn upload_source_maps off",
	maxForm>>20, maxParts)

// reserve waits until the node has room for a body, and keeps that until the request ends.
func (in *intake) reserve(q *request, most int64) error {
	weight := min(max(q.ContentLength, leastWeight), most)
	if q.ContentLength < 0 {
		weight = most
	}
	err := q.awaitRoom(in.bytes, weight)
	if err == nil {
		context.AfterFunc(q.Context(), func() { in.bytes.Release(weight) })
	}
	return err
}

// readParts calls use for each part of a multipart body. The body has no time limit here: the web
// port ends one that arrives too slowly.
func (in *intake) readParts(q *request, use func(*multipart.Part, []byte) error) error {
	if q.ContentLength > maxForm {
		return errLargeForm
	}
	if err := in.reserve(q, maxForm); err != nil {
		return err
	}
	q.Body = http.MaxBytesReader(q.w, q.Body, maxForm)
	r, err := q.MultipartReader()
	for n := 0; err == nil; n++ {
		var part *multipart.Part
		var content []byte
		if part, err = r.NextRawPart(); err == io.EOF {
			return nil
		} else if n == maxParts {
			return errLargeForm
		} else if err == nil {
			content, err = io.ReadAll(part)
		}
		if err == nil {
			err = use(part, content)
		}
	}
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return errLargeForm
	}
	return refuse(http.StatusBadRequest, codeInvalid, "cannot read the upload: %v", err)
}
