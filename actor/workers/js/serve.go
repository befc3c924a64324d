package js

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// quietPrefix begins the names under which the runtime makes calls of its own. Tails leave them
// out.
const quietPrefix = "ringfence_"

func isQuiet(method string) bool { return strings.HasPrefix(method, quietPrefix) }

// serveKind runs a call from JavaScript, and returns the content of its result.
func (o *object) serveKind(ctx context.Context, kind byte, method string, content any) (any,
	error) {
	switch kind {
	case callMethod:
		return o.event(ctx, "method", method, content)
	case callNamed:
		return o.event(ctx, "method", nil, content)
	case callFetch, callUpload:
		return o.serveFetch(ctx, content)
	case callPull:
		return o.servePull(ctx, content)
	case callSocket:
		return o.serveSocket(ctx, content)
	}
	return nil, refuseKind(kind)
}

// textUnknownKind must not change: callers on other nodes know the refusal by it, and resend.
const textUnknownKind = "this node does not know calls of the kind"

func refuseKind(kind byte) error { return badCall("%s %q; update it", textUnknownKind, kind) }

func badCall(format string, args ...any) error {
	return &actor.Error{Code: actor.CodeBadArgument, Message: fmt.Sprintf(format, args...)}
}

// serve is the handler of all methods.
func serve(ctx context.Context, o *object, method string, e codec.Encoding, arg []byte) ([]byte,
	error) {
	defer o.pin().unpin()
	if method == resolveMethod && e == codec.EncodingMsgpack {
		return actor.Marshal(o.dataKey)
	} else if o.aliasOf != nil {
		return o.forward(ctx, method, e, arg)
	}
	kind, b, ok := unwrap(arg, mark)
	if !ok || e != codec.EncodingMsgpack {
		return o.servePlain(ctx, method, e, arg)
	}
	content, err := decodeContent(kind, b)
	if err != nil {
		return nil, badCall("cannot read the arguments of %s: %v", method, err)
	}
	switch kind {
	case callStub:
		return o.serveStub(ctx, method, content)
	case callPayload, callWithStubs, callWithStreams:
		return o.servePayload(ctx, kind, method, content)
	}
	content, err = o.serveKind(ctx, kind, method, content)
	return o.encodeOutcome(ctx, kind, method, content, err)
}

// encodeOutcome returns the reply for the content of a result, or for an error.
func (o *object) encodeOutcome(ctx context.Context, kind byte, method string, content any,
	err error) (b []byte, _ error) {
	if err == nil {
		if isPayload(content) {
			return o.replyPayload(ctx, method, content)
		}
		if piece, ok := content.(pulledPiece); ok {
			return piece.encode(), nil
		}
		if b, err = wrapContent(string(returned), kind, content); err != nil {
			return nil, refuseResult(method, err)
		}
		return b, nil
	}
	t, ok := errors.AsType[*thrown](err)
	if !ok {
		return nil, err
	}
	failure := t.failure()
	if b, err := wrapContent(string(threw), callMethod, t.tree); err == nil {
		failure = failure.WithCause(&family.Answer{Value: b})
	}
	return nil, failure
}

// servePlain runs a call from Go, a command or HTTP. Only a command has several arguments.
func (o *object) servePlain(ctx context.Context, method string, e codec.Encoding,
	arg []byte) ([]byte, error) {
	if err := o.guardPrivate(ctx, e); err != nil {
		return nil, err
	}
	decode, encode := value.Decode, value.Encode
	if e == codec.EncodingJSON {
		decode, encode = value.FromJSON, value.ToJSON
	}
	values := [][]byte{arg}
	if several := codec.SplitArguments(arg); several != nil && e == codec.EncodingJSON {
		values = several
	} else if arg == nil {
		values = nil
	}

	trees := make([]any, 0, len(values))
	for _, b := range values {
		tree, err := decode(b)
		if err != nil {
			return nil, badCall("cannot read the argument of %s: %v", method, err)
		}
		trees = append(trees, tree)
	}
	tree, err := o.event(ctx, "plain", method, trees)
	if t, ok := errors.AsType[*thrown](err); ok {
		if t.name == noMethod {
			return nil, &actor.Error{Code: actor.CodeUnknownMethod, Message: t.message}
		}
		return nil, t.failure()
	} else if err != nil {
		return nil, err
	}
	b, err := encode(tree)
	if err != nil {
		return nil, actor.Fail("DataCloneError", "cannot send the result of %s: %v", method, err)
	}
	return b, nil
}

// noMethod is the name of the exception with which runtime/objects.js refuses a plain call. It is
// no application error, so a message waits for a version that has the method.
const noMethod = "RingfenceNoMethod"
