package wranglerapi

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/tcp"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// The paths of routes begin with these. Any account ID is taken, since a cluster is one account.
const (
	root    = "/client/v4"
	account = root + "/accounts/{account}"
	script  = account + "/workers/scripts/{worker}"
)

// Tokens are those of the cluster. *tokens.Service describes the methods.
type Tokens interface {
	FindByText(text string) (*tokens.Token, error)
	FindValid(id string) (*tokens.Token, error)
	Refresh() bool
}

// Config is the node that serves the API.
type Config struct {
	Addr   string         // at which tokens log in
	Node   *client.Client // has the node's rights
	Tokens Tokens
	Vault  *vault.Client
	Logger *slog.Logger
	// Load loads code once, outside the cluster, and returns what it exports.
	Load func(context.Context, *deploy.Upload) (program.Exports, error)
}

// Server is safe for concurrent use.
type Server struct {
	Config
	mux     *http.ServeMux
	clients clients
	intake  *intake
	tails   tails
	imports *imports
}

// route is an endpoint. If its pattern has {worker}, that must be one of the token's.
type route struct {
	pattern string
	right   access.Right
	// answer returns the field result of the response, or written if it has sent one itself.
	answer func(*request) (any, error)
	// purpose, if not empty, makes the route take a ticket for that purpose in place of a token: in
	// the path's {ticket}, or else as the bearer.
	purpose string
}

// written is the result of a route that has responded by itself.
type written struct{}

// request is one whose sender has the route's right.
type request struct {
	*http.Request
	w      http.ResponseWriter
	token  *tokens.Token
	secret string         // the token's text
	client *client.Client // has the token's rights
	worker string         // of the path or the ticket; may be empty
	ticket *ticket        // nil unless the route takes one
}

// New returns a Server. The caller must call Close.
func New(c Config) *Server {
	s := &Server{Config: c, mux: http.NewServeMux(), clients: clients{dial: c.dialAs}}
	s.intake = newIntake()
	s.imports = newImports()
	for _, r := range s.listRoutes() {
		s.mux.Handle(r.pattern, s.serve(r))
	}
	s.mux.Handle("/", s.serve(route{right: access.Connect, answer: refuseUnknown}))
	return s
}

func (s *Server) listRoutes() []route {
	return slices.Concat(
		s.listAssetRoutes(),
		s.listReleaseRoutes(),
		s.listUserRoutes(),
		s.listTailRoutes(),
		s.listD1Routes(),
		s.listImportRoutes(),
		s.listStoreRoutes(),
		s.listContentRoutes(),
		s.listDeleteRoutes(),
		s.emailRoutes(),
	)
}

// ListPatterns returns those of all routes, for tests that must cover each.
func ListPatterns() (all []string) {
	for _, r := range new(Server).listRoutes() {
		all = append(all, r.pattern)
	}
	return all
}

// Close ends all tails and imports, and the connections of all tokens.
func (s *Server) Close() {
	s.tails.close()
	s.imports.close()
	s.clients.close()
}

// ServeHTTP serves the paths below /client/v4/.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.mux.ServeHTTP(w, r) }

func (s *Server) serve(r route) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		q := &request{Request: req, w: w, worker: req.PathValue("worker")}
		result, err := s.answer(r, q)
		if _, done := result.(written); !done {
			respond(w, result, err)
		}
	}
}

func (s *Server) answer(r route, q *request) (any, error) {
	if err := s.admit(r, q); err != nil {
		return nil, err
	}
	cl, release, err := s.clients.acquire(q.Context(), q.token.ID, q.secret)
	if err != nil {
		return nil, err
	}
	defer release()
	q.client = cl
	return r.answer(q)
}

// admit checks the token anew for each request, so a revocation does not wait for a client's end.
func (s *Server) admit(r route, q *request) (err error) {
	// A Worker that passes its visitor's headers on may carry an operator's token.
	if origin.FromWorker(q.Request) {
		return forbid("cannot serve the request: Workers may not use this API")
	}
	bearer, _ := strings.CutPrefix(q.Header.Get("Authorization"), "Bearer ")
	q.secret = strings.TrimSpace(bearer)
	if r.purpose != "" {
		text := q.PathValue("ticket")
		if text == "" {
			text = q.secret
		}
		if q.ticket, err = s.openTicket(text, r.purpose); err != nil {
			return err
		}
		q.secret, q.worker = q.ticket.Secret, q.ticket.Worker
	} else if q.secret == "" {
		return forbid("the request has no token; set CLOUDFLARE_API_TOKEN to one from " +
			"`ringfence token create`")
	}
	if q.token, err = s.Tokens.FindByText(q.secret); err != nil {
		return err
	}
	if !r.right.Allows(q.token.Role) {
		return forbid("cannot do that with the role %s: it takes one of the roles %s", q.token.Role,
			strings.Join(r.right.Roles(), ", "))
	}
	if q.worker == "" {
		return nil
	}
	return q.checkWorker(q.worker)
}

// checkWorker returns an error unless the token is for a Worker.
func (q *request) checkWorker(name string) error {
	if q.token.Role == tcp.RoleDeployer {
		if err := (&plan.Scope{Workers: q.token.Workers}).CheckWorker(name); err != nil {
			return forbid("%v", err)
		}
	}
	return plan.CheckName(name)
}

func forbid(format string, args ...any) error {
	return transport.Refuse(transport.CodeForbidden, format, args...)
}

// isSecure reports whether the sender has used TLS. Any sender may set the header: it changes only
// the URLs that this sender gets.
func (q *request) isSecure() bool {
	said := strings.ToLower(strings.Join(q.Header["X-Forwarded-Proto"], ","))
	return q.TLS != nil || strings.Contains(said, "https")
}

// maxJSON bounds a body in JSON. The longest is the list of a Worker's assets.
const maxJSON = 16 << 20

// readJSON ignores unknown fields, since each release of Wrangler adds some.
func (q *request) readJSON(into any) error {
	err := json.NewDecoder(http.MaxBytesReader(q.w, q.Body, maxJSON)).Decode(into)
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return refuse(http.StatusRequestEntityTooLarge, codeInvalid,
			"cannot read the request: it has over %d MiB", maxJSON>>20)
	} else if err != nil {
		return refuse(http.StatusBadRequest, codeInvalid, "cannot read the request: %v", err)
	}
	return nil
}
