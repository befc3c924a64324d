package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

const (
	adminTime = 10 * time.Second // timeout of one request
	adminBody = transport.MaxCallBody
)

// administer serves the operators' API: POST /v1/admin/NAME with a JSON body. Read-only operations
// also accept GET, with the fields in the query.
func (a *Admin) administer(g *gate) http.Handler {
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
		if err := g.admit(r); err != nil {
			status := http.StatusForbidden
			if errors.Is(err, errToken) {
				w.Header().Set("WWW-Authenticate", "Bearer")
				status = http.StatusUnauthorized
			}
			answerProblem(w, status, err)
			return
		}
		r = r.WithContext(actor.WithCaller(r.Context(), actor.Principal{Role: tcp.RoleAdmin}))
		op, known := a.operations[name]
		if name == callAs {
			op, known = &operation{name: callAs, changes: true, answer: a.answerCallAs}, true
		}
		switch {
		case !known || op.msgpack:
			answerProblem(w, http.StatusNotFound, errors.New("there is no such question"))
		case r.Method == http.MethodGet && name == "tail":
			a.serveTail(w, r)
		case r.Method == http.MethodPost, r.Method == http.MethodGet && !op.changes:
			a.answerHTTP(w, r, op)
		default:
			w.Header().Set("Allow", http.MethodPost)
			answerProblem(w, http.StatusMethodNotAllowed, errors.New("want POST"))
		}
	})
}

func (a *Admin) answerHTTP(w http.ResponseWriter, r *http.Request, op *operation) {
	var body []byte
	var err error
	if r.Method == http.MethodPost {
		if body, err = readQuestion(w, r); err != nil {
			return
		}
	} else {
		if body, err = questionOf(r.URL.Query()); err != nil {
			answerProblem(w, http.StatusBadRequest, err)
			return
		}
	}
	ctx, cancel := context.WithTimeout(r.Context(), adminTime)
	defer cancel()
	answer, err := a.answer(ctx, op, body)
	switch {
	case errors.Is(err, errForming) || transport.CodeOf(err) == transport.CodeBusy:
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

// readQuestion reads a request's body. If that fails, it writes the error response.
func readQuestion(w http.ResponseWriter, r *http.Request) (body []byte, err error) {
	if r.ContentLength > adminBody {
		err = new(http.MaxBytesError)
	} else {
		body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, adminBody))
	}
	_, large := errors.AsType[*http.MaxBytesError](err)
	switch {
	case large:
		answerProblem(w, http.StatusRequestEntityTooLarge,
			fmt.Errorf("a question has %d MiB at most", adminBody>>20))
	case errors.Is(err, os.ErrDeadlineExceeded):
		answerProblem(w, http.StatusRequestTimeout,
			fmt.Errorf("the question was not complete after %v", httpHeaderTime))
	case err != nil:
		answerProblem(w, http.StatusBadRequest, err)
	}
	return body, err
}

// questionOf converts a URL query into a JSON request.
func questionOf(query url.Values) ([]byte, error) {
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
		case "copy", "hold", "keep_going":
			if yes, err := strconv.ParseBool(values[0]); err == nil {
				q[name] = yes
			}
		}
	}
	return encodeJSON(q)
}

// checkText refuses values that are not UTF-8. JSON encoding would silently alter them, and they
// would name other objects.
func checkText(query url.Values) error {
	for name, values := range query {
		for _, v := range values {
			if !utf8.ValidString(v) {
				return fmt.Errorf("%.100q is not UTF-8: POST the question, which has a form for it",
					name)
			}
		}
	}
	return nil
}

func answerProblem(w http.ResponseWriter, status int, err error) {
	b, _ := encodeJSON(map[string]any{"title": http.StatusText(status), "status": status,
		"detail": err.Error()})
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_, _ = w.Write(b)
}
