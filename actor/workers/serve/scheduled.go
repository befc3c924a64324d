package serve

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
)

// isScheduledPath knows the path of Cloudflare's manual, and that of newer versions of Wrangler.
func isScheduledPath(path string) bool {
	return path == "/cdn-cgi/handler/scheduled" || path == "/cdn-cgi/local/scheduled"
}

// serveScheduled fires a cron trigger, and answers as `wrangler dev` does. The log gets the error.
func (h *handler) serveScheduled(w http.ResponseWriter, r *http.Request, p *program.Program) {
	query := r.URL.Query()
	e := &program.Event{Handler: program.Scheduled, Name: query.Get("cron"), Origin: r.URL.Path,
		Time: time.Now()}
	if text := query.Get("time"); text != "" {
		ms, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			http.Error(w, "cannot read the parameter time: want milliseconds since 1970",
				http.StatusBadRequest)
			return
		}
		e.Time = time.UnixMilli(ms)
	}
	if name := query.Get("worker"); name != "" {
		if p = h.DevWorkers.ForWorker(name, ""); p == nil {
			http.Error(w, fmt.Sprintf("cannot fire the trigger: the Worker %.64q is not running; "+
				"add its --config to dev", name), http.StatusNotFound)
			return
		}
	}
	out, err := h.Runtime.Event(r.Context(), p, e)
	if err != nil {
		h.fail(w, err)
		return
	}
	status, body, kind := http.StatusOK, "ok", "text/plain;charset=UTF-8"
	if out.Failure != nil {
		status, body = http.StatusInternalServerError, "exception"
	}
	if query.Get("format") == "json" {
		body = fmt.Sprintf(`{"outcome":%q,"noRetry":%t}`, body, out.NoRetry)
		kind = "application/json"
	}
	w.Header().Set("Content-Type", kind)
	w.WriteHeader(status)
	fmt.Fprint(w, body)
}
