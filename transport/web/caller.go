package web

import (
	"net/http"

	"github.com/ringfence/ringfence/actor"
)

// WithCaller returns a copy of r with p as its caller. An application's middleware calls it after
// authenticating the user. Calls with the request's context are then made on behalf of p: see
// [actor.Caller].
func WithCaller(r *http.Request, p actor.Principal) *http.Request {
	return r.WithContext(actor.WithCaller(r.Context(), p))
}

// Caller returns the principal that WithCaller set, or the zero Principal.
func Caller(r *http.Request) actor.Principal { return actor.Caller(r.Context()) }
