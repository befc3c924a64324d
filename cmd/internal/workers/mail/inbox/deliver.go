package inbox

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/mail"

	"github.com/ringfence/ringfence/actor/workers/email"
)

// IsDeliveryPath knows the path of Cloudflare's manual, and that of newer versions of Wrangler.
func IsDeliveryPath(path string) bool {
	return path == "/cdn-cgi/handler/email" || path == "/cdn-cgi/local/email"
}

// Deliver gives the message of a request to a handler, and answers as `wrangler dev` does.
func Deliver(w http.ResponseWriter, r *http.Request, handle func(email.Incoming) error) {
	m, refusal := readIncoming(r)
	if refusal != "" {
		writeText(w, http.StatusBadRequest, refusal)
		return
	}

	report := newReport()
	m.OnAnswer = report.addAnswer
	err := handle(m)

	switch rejection, isRejected := errors.AsType[*email.Rejection](err); {
	case r.URL.Query().Get("format") == "json":
		report.write(w, err)
	case isRejected:
		writeText(w, http.StatusBadRequest,
			"Worker rejected email with the following reason: "+rejection.Reason)
	case errors.Is(err, email.ErrNoHandler):
		writeText(w, http.StatusInternalServerError,
			"Worker does not export an email() handler; message stored without delivery.")
	case err != nil:
		writeText(w, http.StatusInternalServerError, err.Error())
	default:
		writeText(w, http.StatusOK, "Worker successfully processed email")
	}
}

func readIncoming(r *http.Request) (m email.Incoming, refusal string) {
	query := r.URL.Query()
	m.From = query.Get("from") // empty in a bounce, which Wrangler cannot deliver
	m.To = query.Get("to")
	raw, err := io.ReadAll(io.LimitReader(r.Body, email.MaxIncoming+1))
	if err != nil || !query.Has("from") || m.To == "" || len(raw) == 0 {
		return m, "Invalid email. Your request must include URL parameters specifying the `from` " +
			"and `to` addresses, as well as an email in the body"
	}
	if len(raw) > email.MaxIncoming {
		return m, "Email message size is bigger than the production size limit of 25 MiB."
	}

	parsed, err := mail.ReadMessage(bytes.NewReader(raw))
	if err != nil || parsed.Header.Get("Message-ID") == "" {
		return m, "Email could not be parsed: invalid or no message id provided"
	}

	m.Raw = bytes.NewReader(raw)
	m.Size = int64(len(raw))
	return m, ""
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain;charset=UTF-8")
	w.WriteHeader(status)
	fmt.Fprint(w, text)
}
