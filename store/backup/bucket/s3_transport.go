package bucket

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/store/backup/internal/transfer"
)

// progressTransport notes the bytes that requests move.
type progressTransport struct{ next http.RoundTripper }

func (t progressTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx := r.Context()
	if r.ContentLength > 0 {
		sending, stop := context.WithCancel(ctx)
		defer stop()
		r = r.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
			GotConn: func(c httptrace.GotConnInfo) { go watchSendBuffer(sending, c.Conn) },
		}))
		r.Body = body{transfer.NewReader(ctx, r.Body), r.Body}
	}
	answer, err := t.next.RoundTrip(r)
	if err == nil {
		transfer.NoteProgress(ctx)
		answer.Body = body{transfer.NewReader(ctx, answer.Body), answer.Body}
	}
	return answer, err
}

// body marks a transfer that breaks off: the server was there, so the endpoint is not to blame.
type body struct {
	from io.Reader
	io.Closer
}

func (b body) Read(p []byte) (int, error) {
	n, err := b.from.Read(p)
	if err != io.EOF {
		err = transfer.MarkTemporary(err)
	}
	return n, err
}

const sendBufferPause = 250 * time.Millisecond

// watchSendBuffer notes progress while the peer acknowledges bytes. The kernel takes megabytes of
// an upload at once, so on a slow line its body is not read for minutes although bytes flow.
func watchSendBuffer(ctx context.Context, conn net.Conn) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := socket.SyscallConn()
	for last, tick := 0, time.Tick(sendBufferPause); err == nil; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		err = raw.Control(func(fd uintptr) {
			if n, err := countUnacknowledged(fd); err == nil && n != last {
				last = n
				transfer.NoteProgress(ctx)
			}
		})
	}
}
