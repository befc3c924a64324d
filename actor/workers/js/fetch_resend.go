package js

import (
	"context"
	"io"
	"net/http"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/workers/js/internal/body"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// resendBytes is the largest streamed body that fetch can send again.
const resendBytes = 8 << 20

// recording is the streamed body of a fetch. It keeps a copy until the response begins, because the
// server may redirect the request, or demand its length. Without the copy, whether such a fetch
// works would depend on the size of an upload, and on how the client has sent it.
type recording struct {
	body.Reader
	from    *inlet
	follows bool            // a redirect may repeat the body
	sending context.Context // ends when the transport must read no more
	stop    context.CancelFunc
	copied  atomic.Pointer[[]byte] // nil if the copy was dropped
	reading chan struct{}          // full while the transport or readRest reads
	account budget.Account
}

// recordBody replaces the body of req. It returns nil if that will never be sent again.
func recordBody(req *http.Request, from *inlet, follows bool) *recording {
	if from == nil {
		return nil
	}
	if n := from.Length(); n == 0 || n > resendBytes || n > 0 && !follows {
		return nil
	}
	r := &recording{from: from, follows: follows, reading: make(chan struct{}, 1),
		account: from.in.iso.rt.budget.Account(budget.Bodies)}
	r.sending, r.stop = context.WithCancel(context.Background())
	r.Next = func() ([]byte, error) { return r.readPiece(r.sending) }
	r.copied.Store(&[]byte{})
	req.Body = r
	return r
}

// Close interrupts a read, as net/http demands. The inlet stays open until finish.
func (r *recording) Close() error {
	r.stop()
	return nil
}

func (r *recording) readPiece(ctx context.Context) ([]byte, error) {
	r.reading <- struct{}{}
	defer func() { <-r.reading }()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	piece, end := r.from.Next(ctx)
	old := r.copied.Load()
	if old == nil {
		return piece, end
	}
	all := append(*old, piece...)
	// Few copies are ever needed, so they must not take memory from other work.
	b := r.from.in.iso.rt.budget
	tight := len(all) > budget.Small && b.Room() < b.Limit()/8
	if len(all) > resendBytes || tight || !r.account.TryTake(cap(all)-cap(*old)) {
		r.dropCopy()
	}
	r.copied.CompareAndSwap(old, &all)
	return all[len(*old):], end // not piece, whose buffer readRest may reuse
}

func (r *recording) dropCopy() {
	r.copied.Store(nil)
	r.account.Close()
}

// isWantedAgain reports whether a response asks for the body once more.
func (r *recording) isWantedAgain(method string, resp *http.Response) bool {
	if r == nil || r.copied.Load() == nil {
		return false
	}
	follows := r.follows && resp.Header.Get("Location") != ""
	switch resp.StatusCode {
	case http.StatusLengthRequired:
		return r.from.Length() < 0
	case http.StatusMovedPermanently, http.StatusFound:
		return follows && method != http.MethodPost
	case http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return follows
	}
	return false
}

// readRest returns the bytes of the whole body, or nil if it has failed or was not kept.
func (r *recording) readRest() any {
	r.stop()
	var end error
	for end == nil && r.copied.Load() != nil {
		_, end = r.readPiece(context.Background())
	}
	if whole := r.copied.Load(); whole != nil && end == io.EOF {
		return *whole
	}
	return nil
}

// finish is called when the fetch has its response, or has failed. It does nothing for nil.
func (r *recording) finish() {
	if r != nil {
		r.dropCopy()
		context.AfterFunc(r.sending, r.from.close)
	}
}
