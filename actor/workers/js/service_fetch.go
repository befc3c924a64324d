package js

import (
	"bytes"
	"context"
	"io"
	"strconv"
	"strings"
	"sync"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/body"
	"github.com/ringfence/ringfence/actor/workers/traffic"
)

// serviceFetch is the fetch of a service binding.
type serviceFetch struct {
	*serviceUse
	op          operation
	req         *Request
	upload      *inlet // nil if the request's body is complete
	response    *inlet // JavaScript closes it to abort
	keepEncoded bool
	// isOutbound says that it replaces the global fetch of loaded code, and completes as that does.
	isOutbound bool

	link       *remoteLink // nil unless the request is an upgrade by a stateless Worker
	linkNumber int
}

func (s *step) fetchService(a engine.Args) (_ any, err error) {
	in, sent := s.in, a.List(3)
	f := &serviceFetch{keepEncoded: a.Bool(4), isOutbound: a.Any(5) == asOutbound{}}
	if f.upload, err = in.iso.takeInlet(sent.Any(3)); err != nil {
		return nil, err
	}
	f.req = newServiceRequest(sent, f.upload)
	f.serviceUse, err = s.openService(a.Text(2), f.req.Header.Get(versionKeyHeader),
		len(f.req.Body)+len(f.req.URL)+len(sent.Text(2))+len(f.req.CF))
	if err != nil {
		return nil, err
	}
	if f.op, err = s.begin(a); err != nil {
		f.release()
		return nil, err
	}
	f.req.service, f.response = f.serviceUse, in.newInlet(a.Int(1))
	if in.object == nil && !f.isOutbound &&
		strings.EqualFold(f.req.Header.Get("Upgrade"), "websocket") {
		f.link = newRemoteLink(in)
		f.linkNumber = in.addLink(f.link)
	}
	if f.upload == nil { // a body may wait for the result of a later call
		f.queue(s)
	}
	f.start(f.response.life, s, f.run, func(err error) { f.fail(nil, err) })
	return nil, nil
}

func newServiceRequest(sent engine.Args, upload *inlet) *Request {
	req := &Request{Method: sent.Text(0), URL: sent.Text(1), Header: parseLines(sent.Text(2)),
		Body: bodyOf(sent.Any(3)), Length: -1, StreamLarge: true, CF: sent.Text(4)}
	if upload != nil {
		req.Stream, req.Length = upload.reader(), upload.Length()
	} else if req.Body != nil {
		req.Length = int64(len(req.Body))
	}
	req.Header.Del("Content-Length")
	if req.Length >= 0 {
		req.Header.Set("Content-Length", strconv.FormatInt(req.Length, 10))
	}
	return req
}

func (f *serviceFetch) run(ctx context.Context) {
	origin, path, _ := splitURL(f.req.URL)
	_, host, _ := strings.Cut(origin, "://")
	ctx, end := f.observe(ctx, f.req, ServiceEvent{Method: f.req.Method, Host: host, Path: path})
	resp, err := f.caller.iso.rt.Fetch(ctx, f.target, f.req)
	if err != nil {
		end(0, nil, err)
		f.fail(f.encodeFailure(err))
		return
	}
	end(resp.Status, resp.Header, nil)
	if !resp.fromCode {
		f.upload.close() // no asset reads it
	} else if f.upload != nil {
		f.upload.reading.Store(false)
	}
	f.complete([]any{true, f.receive(resp).list()}, nil)
}

func (f *serviceFetch) complete(result any, err error) {
	if f.isOutbound && err == nil {
		result, err = unwrapOutbound(result.([]any))
	}
	f.op.complete(result, err)
}

// fail completes the fetch with an exception in a reply, or else with an error.
func (f *serviceFetch) fail(reply []byte, err error) {
	f.upload.close()
	f.response.close()
	if err != nil {
		f.op.complete(nil, err)
	} else {
		f.complete(decodeResult(string(callFetch), reply))
	}
}

// receive returns a response as the caller gets it. A stream or a large body stays in Go.
func (f *serviceFetch) receive(resp *Response) answer {
	l := f.response
	a := answer{status: resp.Status, statusText: resp.statusText, lines: headerLines(resp.Header),
		encoded: resp.Encoded}
	if resp.Socket != nil && f.link == nil {
		conn := newEndConn(l, resp.Socket)
		conn.service = f.target
		l.openSocket(conn, nil)
		return a
	}
	if resp.Socket != nil {
		f.link.connect(f.caller, resp.Socket)
		a.socket = f.linkNumber
	}
	source, length := io.Reader(bytes.NewReader(resp.Body)), int64(len(resp.Body))
	if resp.Stream != nil {
		source, length = f.passStream(l, resp.Stream), resp.Stream.Length()
		l.pinned = len(resp.Stream.whole)
	}
	switch coding := resp.Header.Get("Content-Encoding"); {
	case a.encoded && !f.keepEncoded && length != 0 && l.in.iso.version.decodes(coding):
		a.encoded = false
		l.openZipped(source, length, coding)
	case resp.Stream != nil || length > heldBody || f.isOutbound && length > 0:
		l.open(source, length)
	default:
		l.close()
		if !f.isOutbound { // bytes would be the request's: see InletExchange
			a.body = resp.Body
		}
		return a
	}
	return a.withInlet(l)
}

// passStream returns a reader of the other Worker's stream, which is cancelled when l closes.
func (u *serviceUse) passStream(l *inlet, stream *Stream) io.Reader {
	l.noteService(stream.r)
	release := sync.OnceFunc(stream.Close)
	l.onClose(release)
	return &body.Reader{Next: func() ([]byte, error) {
		piece, end := stream.Borrow(l.life)
		if end == nil {
			return piece, nil
		}
		defer release()
		if end != io.EOF && l.life.Err() == nil {
			end = u.reportBrokenStream(stream.r, end)
		}
		return piece, end
	}}
}

// reportBrokenStream logs and counts the failure of r's stream, and returns the reader's error.
func (u *serviceUse) reportBrokenStream(r *request, why error) error {
	iso := r.in.iso
	r.in.log().ErrorContext(tail.WithUncaught(r.ctx),
		"the response has ended early: "+iso.version.describeError(why).Error())
	if !u.counted.Swap(true) {
		iso.rt.traffic.CountLateError(u.target, traffic.Request)
	}
	reply, err := u.encodeFailure(why)
	if err == nil {
		_, err = u.caller.iso.version.decodePiece(reply)
	}
	return err
}
