package js

import (
	"context"
	"net/http"
)

// callService is sendCall for the entrypoint of a binding. Argument and reply are encoded as for an
// object, so they have the same values and limits.
func (s *step) callService(name, method string, arg []byte, streams *gathering,
	done func([]byte, error)) error {
	u, err := s.openService(name, "", len(arg))
	if err != nil {
		return err
	}
	u.queue(s)
	u.start(s.in.life, s, func(ctx context.Context) {
		var flowing []*argumentStream
		if streams != nil {
			if !streams.leavesInTime() {
				u.turn.pass()
			}
			var err error
			if arg, flowing, err = u.gatherArgument(ctx, streams); err != nil {
				done(nil, err)
				return
			}
		}
		path := "/" + u.nameExport()
		req := &Request{Method: method, URL: path, service: u}
		ctx, end := u.observe(ctx, req, ServiceEvent{RPC: true, Method: method, Path: path})
		raw, err := u.serveCall(ctx, req, arg, flowing)
		if flowing != nil {
			streams.outliveCall(flowing)
		}
		end(http.StatusOK, nil, err)
		if err != nil {
			raw, err = u.encodeFailure(err)
		}
		done(raw, err)
	}, func(err error) { done(nil, err) })
	return nil
}

// gatherArgument is gathering.awaitArgument with a charge for the argument.
func (u *serviceUse) gatherArgument(ctx context.Context, streams *gathering) ([]byte,
	[]*argumentStream, error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	arg, flowing, err := streams.awaitArgument(ctx)
	if err == nil {
		err = u.account.Take(len(arg))
	}
	if err != nil {
		return nil, nil, err
	}
	u.charge += len(arg)
	return arg, flowing, nil
}

// serveCall runs a call on a new instance of the entrypoint.
func (u *serviceUse) serveCall(ctx context.Context, req *Request, arg []byte,
	flowing []*argumentStream) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	r, err := u.caller.iso.rt.newRequest(ctx, u.target, req)
	for _, s := range flowing {
		if err != nil {
			s.close()
		} else { // also if the method never begins
			context.AfterFunc(r.in.life, s.close)
		}
	}
	if err != nil {
		return nil, err
	}
	defer r.finishCall(u.caller)
	if _, err := r.call(ctx, "entrypoint", u.describeEntrypoint()); err != nil {
		return nil, err
	}
	kind, b, _ := unwrap(arg, mark)
	content, err := decodeContent(kind, b)
	if err != nil {
		return nil, badCall("cannot read the arguments of %s: %v", req.Method, err)
	}
	if content, err = r.serveKind(ctx, kind, req.Method, content, flowing); err != nil {
		return nil, err
	}
	if isPayload(content) {
		return u.replyPayload(r, content)
	}
	if b, err = wrapContent(string(returned), callMethod, content); err != nil {
		return nil, refuseResult(req.Method, err)
	}
	return b, nil
}

// serveKind is object.serveKind for an entrypoint.
func (r *request) serveKind(ctx context.Context, kind byte, method string, content any,
	flowing []*argumentStream) (any, error) {
	switch kind {
	case callMethod:
		return r.call(ctx, "method", method, content)
	case callNamed:
		return r.call(ctx, "method", nil, content)
	case callPayload, callWithStubs, callWithStreams:
		return r.servePayload(ctx, kind, method, content, flowing)
	}
	return nil, badCall("an entrypoint takes no calls of the kind %q", kind)
}
