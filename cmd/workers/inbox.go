package workers

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/workers/mail/inbox"
	"github.com/ringfence/ringfence/transport/peercred"
)

// serveInbox implements worker.Config.DevPaths.
func (p *process) serveInbox(w http.ResponseWriter, r *http.Request, to *program.Program) bool {
	if err := p.checkDeveloper(r); err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return true
	}

	switch {
	case inbox.IsDeliveryPath(r.URL.Path):
		p.deliverPosted(w, r, to)
	case r.URL.Path == inbox.ListPath && p.cfg.ShowErrors:
		// `node --from` may have visitors, who must not read each other's sign-in links.
		p.inbox.ServeHTTP(w, r)
	default:
		return false
	}
	return true
}

// checkDeveloper keeps other users of the machine from the paths that dev adds to the Workers' own.
// They show sent mail and fire triggers, with --from on production's data.
func (p *process) checkDeveloper(r *http.Request) error {
	path := r.URL.Path
	isAdded := path == inbox.ListPath || strings.HasPrefix(path, "/cdn-cgi/handler/") ||
		strings.HasPrefix(path, "/cdn-cgi/local/")
	isPreview := p.cfg.Parent != nil // the admin API has checked its caller
	if !isAdded || !p.cfg.ShowErrors || isPreview || peercred.IsWaived() {
		return nil
	}

	if err := peercred.CheckRequest(r); err != nil {
		return fmt.Errorf("cannot serve this path: %w; request it as the user of dev or root, or "+
			"start dev with RINGFENCE_INSECURE=1", err)
	}
	return nil
}

func (p *process) deliverPosted(w http.ResponseWriter, r *http.Request, to *program.Program) {
	if name := r.URL.Query().Get("worker"); name != "" {
		if to = p.follower.ForWorker(name, ""); to == nil {
			http.Error(w, fmt.Sprintf("cannot deliver the message: the Worker %.64q is not "+
				"running; add its --config to dev", name), http.StatusNotFound)
			return
		}
	}

	inbox.Deliver(w, r, func(m email.Incoming) error { return p.Runtime.Email(r.Context(), to, m) })
}
