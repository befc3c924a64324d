package admin

import (
	"context"
	"maps"
	"net"
	"net/http"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin/internal/httpport"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/ring"
)

// ServeHTTP serves [Admin.Handler] on ln until ctx ends; then it closes ln. With a nil ln it does
// nothing. draining is closed when the node begins to stop, which is before ctx ends: from then on
// the node is healthy but not ready.
func (a *Admin) ServeHTTP(ctx context.Context, ln net.Listener, draining <-chan struct{}) error {
	if ln == nil {
		return nil
	}
	return a.port(draining).Serve(ctx, ln)
}

// Handler serves /healthz, /readyz, /metrics, the operators' API at /v1/admin/, and the console at
// /ui/.
func (a *Admin) Handler(draining <-chan struct{}) http.Handler { return a.port(draining).Handler() }

// PublicHandler is Handler for the internet. It has neither metrics nor probes, and no request
// counts as one from this machine.
func (a *Admin) PublicHandler() http.Handler {
	c := a.port(nil)
	c.IsPublic = true
	return c.Handler()
}

// port returns all that the HTTP port may use of this node.
func (a *Admin) port(draining <-chan struct{}) *httpport.Config {
	served := a.objects.HTTPOperations()
	report := func(name string, right access.Right, h request.Handler) {
		served[name] = httpport.Operation{Answer: request.OverHTTP(name, right, h)}
	}
	report(requestStatus, access.Request(requestStatus), a.answerStatusJSON)
	report(requestCheckup, access.Request(requestCheckup), a.answerCheckup)
	report(requestHealth, access.Request(requestHealth), a.answerHealth)
	report(listServers, access.See, a.answerServers)
	maps.Copy(served, a.tokenOperations())
	for _, o := range a.editorOperations() {
		served[o.name] = a.editorOverHTTP(o)
	}

	return &httpport.Config{
		Token: a.token, Tokens: a.cfg.Tokens, TLS: a.cfg.HTTPTLS,
		Origins: a.cfg.Origins, Logger: a.log, Metrics: a.metrics(),
		Healthy:    func(ctx context.Context) (string, error) { return "ok", a.sick(ctx) },
		Ready:      func(context.Context) (string, error) { return a.ready(), a.unready(draining) },
		Serving:    a.owners.check,
		Rollout:    a.rolloutWait,
		Operations: served,
		Tails: httpport.Tails{Authorize: a.objects.AdmitTail, Members: a.members,
			Read: a.objects.AskTail},
	}
}

func (a *Admin) token() string {
	if a.cfg.NewestToken != nil {
		return a.cfg.NewestToken()
	}
	return a.cfg.AdminToken
}

// httpURL returns the address of the port with its scheme, or "" if there is none.
func (a *Admin) httpURL() string {
	switch {
	case a.cfg.HTTPAddr == "":
		return ""
	case a.cfg.HTTPTLS != nil:
		return "https://" + a.cfg.HTTPAddr
	}
	return "http://" + a.cfg.HTTPAddr
}

func (a *Admin) members() []ring.Member {
	if r := a.cfg.Ring(); r != nil && a.cfg.Peers() != nil {
		return r.Members()
	}
	return nil
}
