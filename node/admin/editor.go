package admin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin/internal/editor"
	"github.com/ringfence/ringfence/node/admin/internal/httpport"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport"
)

// editorTime is the timeout of a request that bundles or deploys. A deployment waits twice for
// nodes that are slow: see deploy.WaitTime.
const editorTime = 2 * time.Minute

// editorOperation is a request of the console's page of Workers. Only HTTP serves those.
type editorOperation struct {
	name   string
	right  access.Right
	answer func(context.Context, []byte) ([]byte, error)
}

// webSource is a Workers that knows the node's web port.
type webSource interface{ WebURL() string }

var _ webSource = (*deploy.Service)(nil)

func (a *Admin) editorOperations() []editorOperation {
	e := editor.New(a.cfg.Workers, a.cfg.Bundler, a.cfg.Preview)
	if w, ok := a.cfg.Workers.(webSource); ok {
		e.Web = w.WebURL()
	}
	day := func(ctx context.Context, q *editor.DayRequest) (*editor.Day, error) {
		d, err := e.Day(ctx, q)
		scope := a.cfg.Guard.FindScope(ctx)
		if err == nil {
			d.Workers = slices.DeleteFunc(d.Workers,
				func(w editor.WorkerDay) bool { return !scope.Has(w.Worker) })
		}
		return d, err
	}
	visits := func(ctx context.Context, q *struct {
		Worker string `json:"worker"`
	}) (*editor.Visits, error) {
		// They show what a tail shows, and count as one.
		if err := a.objects.AdmitTail(ctx, []string{q.Worker}); err != nil {
			return nil, err
		}
		if !a.cfg.Guard.FindScope(ctx).Has(q.Worker) { // a deployer may tail its classes too
			return &editor.Visits{}, nil
		}
		v, err := e.Visits(ctx, q.Worker)
		if err != nil {
			return nil, err
		}

		v = hideSecrets(a, v) // a path may be older than the secret in it
		if a.cfg.Guard.HidesIDs(ctx) {
			for i, r := range v.Requests {
				v.Requests[i].Path = tail.HidePathTokens(r.Path)
			}
		}
		return v, nil
	}
	secret := func(ctx context.Context, by string, c *editor.SecretChange) (*editor.Deployed, error) {
		if !a.cfg.Guard.FindScope(ctx).Has(c.Worker) {
			return nil, transport.Refuse(transport.CodeForbidden, "cannot change a secret of %.255q: "+
				"the token is for other Workers, so that needs an admin", c.Worker)
		}
		return e.ChangeSecret(ctx, by, c)
	}

	// The others find Workers in the list, which has only those of the sender. A preview runs with
	// the rights of the node, so it is not for deployers.
	return []editorOperation{
		{name: "worker-list", right: access.Watch, answer: withoutBody(e.List)},
		{name: "worker-traffic", right: access.Watch, answer: withoutBody(e.Traffic)},
		{name: "worker-day", right: access.Watch, answer: inJSON(day)},
		{name: "worker-requests", right: access.Watch, answer: inJSON(visits)},
		{name: "worker-secret", right: access.Deploy, answer: signed(secret)},
		{name: "worker-files", right: access.Deploy, answer: inJSON(e.Files)},
		{name: "worker-patch", right: access.Deploy, answer: inJSON(e.Patch)},
		{name: "worker-diff", right: access.Deploy, answer: inJSON(e.Diff)},
		{name: "worker-preview", right: access.Change, answer: inJSON(e.Preview)},
		{name: "worker-deploy", right: access.Deploy, answer: signed(e.Deploy)},
		{name: "worker-rollback", right: access.Deploy, answer: signed(e.Rollback)},
	}
}

// editorOverHTTP checks the caller's right before all else. The editor asks the cluster with the
// rights of this node, and its errors quote code.
func (a *Admin) editorOverHTTP(o editorOperation) httpport.Operation {
	answer := func(ctx context.Context, body []byte) ([]byte, error) {
		switch {
		case !o.right.Allows(actor.Caller(ctx).Role):
			return nil, transport.Refuse(transport.CodeForbidden, "cannot use %s: it takes one of "+
				"the roles %s", o.name, strings.Join(o.right.Roles(), ", "))
		case a.cfg.Workers == nil:
			return nil, errors.New("this node stores no deployments")
		case a.cfg.Ring() == nil:
			return nil, transport.Refuse(transport.CodeBusy, "%v", request.ErrForming)
		}
		return o.answer(ctx, body)
	}
	if o.right == access.Watch {
		return httpport.Operation{Answer: answer}
	}
	return httpport.Operation{Changes: true, Answer: answer, Time: editorTime}
}

func withoutBody[A any](f func(context.Context) (A, error)) func(context.Context,
	[]byte) ([]byte, error) {
	return func(ctx context.Context, _ []byte) ([]byte, error) {
		answer, err := f(ctx)
		if err != nil {
			return nil, err
		}
		return encodeJSON(answer)
	}
}

func inJSON[Q, A any](f func(context.Context, *Q) (A, error)) func(context.Context,
	[]byte) ([]byte, error) {
	return func(ctx context.Context, body []byte) ([]byte, error) {
		q := new(Q)
		if err := decodeJSON(body, q); err != nil {
			return nil, err
		}
		answer, err := f(ctx, q)
		if err != nil {
			return nil, err
		}
		return encodeJSON(answer)
	}
}

// signed names the caller in a deployment. The token of --admin-token-file has no name, so the
// address stands for it.
func signed[Q any](f func(context.Context, string, *Q) (*editor.Deployed,
	error)) func(context.Context, []byte) ([]byte, error) {
	return inJSON(func(ctx context.Context, d *Q) (*editor.Deployed, error) {
		by := actor.Caller(ctx).Role
		if name := access.FindPeer(ctx).Name; name != "" {
			by += "/" + name
		}
		return f(ctx, by+" in the console, from "+httpport.Peer(ctx), d)
	})
}
