package httpport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin/internal/jsonbody"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

const (
	adminTime = 10 * time.Second // timeout of one request
	adminBody = transport.MaxCallBody
)

// api serves the operators' API: POST /v1/admin/NAME with a JSON body. Read-only operations
// also accept GET, with the fields in the query.
func (c *Config) api(g *guard) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		if g.pages.AnswerPreflight(w, r) {
			return
		}
		name := r.PathValue("name")
		if r.Method == http.MethodPost && name == "login" {
			g.login(w, r)
			return
		}
		if r.Method == http.MethodPost && name == "logout" {
			g.logout(w, r)
			return
		}
		who, err := g.admit(r)
		if err != nil {
			answerRefusal(w, err)
			return
		}
		r = r.WithContext(withSender(r, who))
		op, known := c.Operations[name]
		switch {
		case !known:
			answerProblem(w, http.StatusNotFound, errors.New("unknown operation"))
		case r.Method == http.MethodGet && name == "tail":
			ctx, cancel := c.endWithToken(r.Context(), g, who)
			defer cancel()
			serveTail(w, r.WithContext(ctx), c.Tails)
		case r.Method == http.MethodPost, r.Method == http.MethodGet && !op.Changes:
			answerHTTP(w, r, op)
		default:
			w.Header().Set("Allow", http.MethodPost)
			answerProblem(w, http.StatusMethodNotAllowed, errors.New("want POST"))
		}
	})
}

// answerRefusal answers a request that the guard has not admitted.
func answerRefusal(w http.ResponseWriter, err error) {
	status := http.StatusForbidden
	switch code := transport.CodeOf(err); {
	case code == transport.CodeBusy:
		w.Header().Set("Retry-After", "1")
		status = http.StatusServiceUnavailable
	case code == transport.CodeForbidden, errors.Is(err, errToken):
		w.Header().Set("WWW-Authenticate", "Bearer")
		status = http.StatusUnauthorized
	}
	answerProblem(w, status, err)
}

// withSender returns the context of an admitted request.
func withSender(r *http.Request, who tcp.Principal) context.Context {
	caller := actor.Principal{Role: who.Role, Name: who.Name}
	if who.Role == tcp.RoleAdmin {
		// The node makes the calls. With a name, their owners would take the admin for a user of a
		// gateway, who may neither repair runs nor use stores.
		caller.Name = ""
	}
	return actor.WithCaller(access.WithPeer(r.Context(), access.Peer{Principal: who,
		Addr: r.RemoteAddr}), caller)
}

func answerHTTP(w http.ResponseWriter, r *http.Request, op Operation) {
	var body []byte
	var err error
	if r.Method == http.MethodPost {
		if body, err = readBody(w, r); err != nil {
			return
		}
	} else if body, err = requestOf(r.URL.Query()); err != nil {
		answerProblem(w, http.StatusBadRequest, err)
		return
	}
	if op.Time > 0 { // only a recorder in a test has no deadline
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(op.Time + httpAnswerTime))
	}
	ctx, cancel := context.WithTimeout(context.WithValue(r.Context(), peerKey{}, r.RemoteAddr),
		max(adminTime, op.Time))
	defer cancel()
	answer, err := op.Answer(context.WithValue(ctx, headerKey{}, w.Header()), body)
	switch {
	case transport.CodeOf(err) == transport.CodeBusy:
		w.Header().Set("Retry-After", "1")
		answerProblem(w, http.StatusServiceUnavailable, err)
	case transport.CodeOf(err) == transport.CodeForbidden:
		answerProblem(w, http.StatusForbidden, err)
	case transport.CodeOf(err) == transport.CodeGone:
		answerProblem(w, http.StatusGone, err)
	case err != nil:
		answerProblem(w, http.StatusBadRequest, err)
	default:
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(answer) // fails only if the client is gone
	}
}

type headerKey struct{}

// SetRetryAfter asks the sender of an Operation to wait before it tries again, if the request came
// over HTTP. Call it before the Operation returns.
func SetRetryAfter(ctx context.Context, d time.Duration) {
	if h, ok := ctx.Value(headerKey{}).(http.Header); ok {
		h.Set("Retry-After", transport.FormatRetryAfter(d))
	}
}

type peerKey struct{}

// Peer returns the IP address that the request of an Operation has come from.
func Peer(ctx context.Context) string {
	addr, _ := ctx.Value(peerKey{}).(string)
	host, _, _ := net.SplitHostPort(addr)
	return host
}

// readBody reads a request's body. If that fails, it writes the error response.
func readBody(w http.ResponseWriter, r *http.Request) (body []byte, err error) {
	if r.ContentLength > adminBody {
		err = new(http.MaxBytesError)
	} else {
		body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, adminBody))
	}
	_, large := errors.AsType[*http.MaxBytesError](err)
	switch {
	case large:
		answerProblem(w, http.StatusRequestEntityTooLarge,
			fmt.Errorf("the request is larger than %d MiB", adminBody>>20))
	case errors.Is(err, os.ErrDeadlineExceeded):
		answerProblem(w, http.StatusRequestTimeout,
			fmt.Errorf("the request was not complete after %v", httpHeaderTime))
	case err != nil:
		answerProblem(w, http.StatusBadRequest, err)
	}
	return body, err
}

// requestOf converts a URL query into a JSON request.
func requestOf(query url.Values) ([]byte, error) {
	if err := checkText(query); err != nil {
		return nil, err
	}
	q := map[string]any{}
	for name, values := range query {
		q[name] = values[0]
		switch name {
		case "limit", "offset", "shard":
			if n, err := strconv.Atoi(values[0]); err == nil {
				q[name] = n
			}
		case "all_classes", "copy", "hold", "keep_going", "no_code", "secrets", "unowned":
			if yes, err := strconv.ParseBool(values[0]); err == nil {
				q[name] = yes
			}
		}
	}
	return jsonbody.Encode(q)
}

// checkText refuses values that are not UTF-8. JSON encoding would silently alter them, and they
// would name other objects.
func checkText(query url.Values) error {
	for name, values := range query {
		for _, v := range values {
			if !utf8.ValidString(v) {
				return fmt.Errorf("%.100q is not UTF-8: send the request with POST, "+
					"whose JSON can encode such values", name)
			}
		}
	}
	return nil
}

func answerProblem(w http.ResponseWriter, status int, err error) {
	b, _ := jsonbody.Encode(map[string]any{"title": http.StatusText(status), "status": status,
		"detail": err.Error()})
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_, _ = w.Write(b)
}
