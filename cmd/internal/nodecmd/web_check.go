package nodecmd

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd/acme"
	"github.com/ringfence/ringfence/node/ops"
)

// checkPath is that of the request with which a node tries its own web port. Nobody else knows it,
// so it takes no path from a Worker, and the request runs none.
var checkPath = "/.well-known/ringfence-" + rand.Text()

const (
	// A port that is starting has clientTime to reach its node. checkTime must fit into a checkup.
	clientTime = time.Second
	checkTime  = 1300 * time.Millisecond
	maxNames   = 10 // of a finding
)

func answerCheck(w http.ResponseWriter, r *http.Request, app *lateHandler) {
	select {
	case <-app.given:
		w.WriteHeader(http.StatusNoContent)
	case <-time.After(clientTime):
		w.WriteHeader(http.StatusServiceUnavailable)
	case <-r.Context().Done():
	}
}

// check finds out whether the port has what a visitor needs.
func (p *WebPort) check(ctx context.Context) *ops.WebStatus {
	var s ops.WebStatus
	name, canConnect := "", true
	switch {
	case p.acme != nil:
		name, s.Unordered = p.acme.ListNames()
		canConnect = name != "" || p.site != nil
	case p.site != nil && !p.hasProxy: // a proxy may take any certificate
		s.Uncovered = p.listUncovered()
	}
	s.Unordered, s.Uncovered = limitNames(s.Unordered), limitNames(s.Uncovered)

	if !canConnect {
		return &s
	}
	if err := p.request(ctx, name); err != nil {
		s.Failure = err.Error()
	}
	return &s
}

func limitNames(names []string) []string {
	if more := len(names) - maxNames; more > 0 {
		return append(names[:maxNames], fmt.Sprintf("%d more", more))
	}
	return names
}

func (p *WebPort) listUncovered() []string {
	names := map[string]uint64{p.consoleHost: 0}
	if p.a.Workers != nil {
		if sites := p.a.Workers.Follower().Sites(); sites != nil {
			maps.Copy(names, sites.Hosts)
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(names)),
		func(name string) bool { return !acme.IsPublic(name) || p.site.Covers(name) })
}

// request sends the check to the port's listener. name is one that has a certificate, or "".
func (p *WebPort) request(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()

	at, scheme := *p.ln.Addr().(*net.TCPAddr), "http://"
	if at.IP.IsUnspecified() {
		at.IP = net.IPv4(127, 0, 0, 1)
	}
	if p.acme != nil || p.site != nil {
		scheme = "https://"
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+at.String()+checkPath, nil)
	if err != nil {
		return err
	}

	// The states of the certificates say whether they are valid.
	t := &http.Transport{DisableKeepAlives: true, TLSHandshakeTimeout: checkTime,
		TLSClientConfig: &tls.Config{ServerName: name, InsecureSkipVerify: true}}
	r, err := t.RoundTrip(q)
	if err != nil {
		return fmt.Errorf("a request gets no response: %w", err)
	}
	defer r.Body.Close()

	if r.StatusCode != http.StatusNoContent {
		return errors.New("it does not reach its node, and answers 503")
	}
	return nil
}
