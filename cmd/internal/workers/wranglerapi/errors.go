package wranglerapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
)

// Cloudflare's codes of errors. Wrangler decides by them.
const (
	codeNoRoute        = 7003
	codeAuthentication = 10000
	codeUnavailable    = 10013
	codeInvalid        = 10021
)

// apiError is an error in Cloudflare's form.
type apiError struct {
	status  int
	Code    int    `json:"code"`
	Message string `json:"message"`
}

func (e *apiError) Error() string { return e.Message }

func refuse(status, code int, format string, args ...any) error {
	return &apiError{status, code, fmt.Sprintf(format, args...)}
}

// convertError gives only those failures a status of 500 or more that have changed nothing, because
// Wrangler repeats such a request.
func convertError(err error) *apiError {
	if e, ok := errors.AsType[*apiError](err); ok {
		return e
	}
	if errors.Is(err, actor.ErrForbidden) {
		return &apiError{http.StatusForbidden, codeAuthentication, err.Error()}
	}
	switch transport.CodeOf(err) {
	case transport.CodeForbidden, transport.CodeUntrusted:
		return &apiError{http.StatusForbidden, codeAuthentication, err.Error()}
	case transport.CodeBusy:
		return &apiError{http.StatusServiceUnavailable, codeUnavailable, err.Error()}
	}
	return &apiError{http.StatusBadRequest, codeInvalid, err.Error()}
}

type envelope struct {
	Success  bool        `json:"success"`
	Result   any         `json:"result"`
	Errors   []*apiError `json:"errors"`
	Messages []string    `json:"messages"`
}

func respond(w http.ResponseWriter, result any, err error) {
	out, status := envelope{true, result, []*apiError{}, []string{}}, http.StatusOK
	if err != nil {
		e := convertError(err)
		out.Success = false
		out.Result = nil
		out.Errors = []*apiError{e}
		status = e.status
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(out) // it fails only if the client has left
}
