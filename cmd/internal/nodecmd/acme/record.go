package acme

import (
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"

	"github.com/ringfence/ringfence/node/vault"
)

// record is what the cluster knows of a name. It is stored under the names in the tags.
type record struct {
	PEM        []byte   `json:"pem,omitempty"`        // the chain and its key
	Failure    *failure `json:"failure,omitempty"`    // of the last order
	Generation string   `json:"generation,omitempty"` // of the key: see Rekey
	// Retired are certificates with their keys, of earlier generations, that are not revoked yet.
	Retired [][]byte `json:"retired,omitempty"`

	version uint64           // of its entry in the vault
	pair    *tls.Certificate // nil without a usable PEM
}

// failure says why an order has failed.
type failure struct {
	Cause  cause  `json:"cause"`
	Detail string `json:"detail"`
	Count  int    `json:"count"`           // orders in a row that have failed for this cause
	Sign   sign   `json:"sign,omitempty"`  // the best one that any of them has had
	Token  string `json:"token,omitempty"` // of the probes
	Wait   int    `json:"wait,omitempty"`  // seconds, from the CA's Retry-After
}

// A sign says that a name leads to this cluster. The values are stored, and a higher one is better.
type sign int

const (
	noSign      sign = iota
	signVisitor      // behind NAT that does not loop back, no probe ever arrives
	signProbe
)

type cause string

const (
	causeDown      cause = "down"
	causeChallenge cause = "challenge"
	causeLimit     cause = "limit"
	causeBinding   cause = "binding"
	causeRefused   cause = "refused"
)

// decodeRecord takes a damaged entry for an empty one, so that an order replaces it.
func decodeRecord(e *vault.Entry) *record {
	r := new(record)
	if e == nil {
		return r
	}
	if json.Unmarshal(e.Value, r) != nil {
		r = new(record)
	}
	r.version, r.pair = e.Version, parsePair(r.PEM)
	return r
}

func (r *record) encode() []byte {
	b, _ := json.Marshal(r) // all its types can be encoded
	return b
}

// parsePair returns nil unless text has a chain and its key.
func parsePair(text []byte) *tls.Certificate {
	pair, err := tls.X509KeyPair(text, text)
	if err != nil || pair.Leaf == nil {
		return nil
	}
	return &pair
}

// addFailure returns the record after an order that has failed.
func (r *record) addFailure(err error, s sign) *record {
	f := &failure{Cause: causeDown, Detail: err.Error(), Count: 1, Sign: s, Token: rand.Text()}
	if busy, ok := errors.AsType[*busyError](err); ok {
		f.Wait = int(busy.wait / time.Second)
	}
	p, answered := errors.AsType[protocol.Problem](err)
	if answered && p.Status < http.StatusInternalServerError {
		f.Cause, f.Detail = findCause(p), p.Detail
	}
	// It may end with a long link, at which Let's Encrypt ends the pause of a name.
	f.Detail = fmt.Sprintf("%.1500s", strings.Join(strings.Fields(f.Detail), " "))
	if old := r.Failure; old != nil && old.Cause == f.Cause {
		f.Sign = max(s, old.Sign)
		if s < signProbe || old.Sign == signProbe { // the pauses begin anew with the first probe
			f.Count += old.Count
		}
	}
	return &record{PEM: r.PEM, Generation: r.Generation, Retired: r.Retired, Failure: f}
}

func findCause(p protocol.Problem) cause {
	switch p.Type {
	case protocol.ProblemTypeRateLimited:
		return causeLimit
	case protocol.ProblemTypeConnection, protocol.ProblemTypeDNS, protocol.ProblemTypeTLS,
		protocol.ProblemTypeIncorrectResponse:
		return causeChallenge
	case protocol.ProblemTypeUnauthorized, protocol.ProblemTypeMalformed:
		if p.Resource != nil { // else the CA has refused a request, and DNS is not to blame
			return causeChallenge
		}
	case protocol.ProblemTypeExternalAccountRequired:
		return causeBinding
	}
	return causeRefused
}

// explain returns the reason and the remedy.
func (f *failure) explain() (reason, advice string) {
	const retry = "; to retry at once, restart a node"
	switch f.Cause {
	case causeDown:
		return "the CA does not answer: " + f.Detail,
			"check the URL of --acme, and that the nodes can reach it" + retry
	case causeChallenge:
		return "the CA does not reach this cluster under that name: " + f.Detail,
			"point the name's DNS records (A and AAAA) at this cluster, and open the ports 80 " +
				"and 443; the nodes notice that within seconds, or else when you restart one"
	case causeLimit:
		return "the CA's rate limit is reached: " + f.Detail,
			"do what the CA says, or wait: the order is repeated when the CA allows it"
	case causeBinding:
		return "the CA requires an external account binding, which is not supported: " + f.Detail,
			"give --acme another CA, or use --web-tls"
	}
	return "the CA refuses: " + f.Detail, "correct that, or use --web-tls for the name" + retry
}

// getPause returns the time from a failure to the next order, after a sign.
//
// Let's Encrypt allows five failed challenges for a name, and one more every 12 minutes. An order
// tries two. So the first order and one for a visitor leave one for the moment at which DNS moves,
// and the pauses earn more than they spend. Asking a CA that is down costs nothing.
func (r *record) getPause(s sign) time.Duration {
	f := r.Failure
	if f.Wait > 0 {
		return min(time.Duration(f.Wait), maxWait/time.Second) * time.Second
	}

	n := max(f.Count-1, 0)
	pauses := []time.Duration{30 * time.Minute, time.Hour, 2 * time.Hour}
	if s == signProbe || f.Cause == causeRefused {
		pauses = []time.Duration{time.Minute, 15 * time.Minute, time.Hour, 2 * time.Hour}
	}
	pause := pauses[min(n, len(pauses)-1)]
	switch {
	case f.Cause == causeDown:
		pause = min(2*time.Second<<min(n, 10), 10*time.Minute)
	case f.Cause == causeLimit:
		pause = time.Hour
	case s == signProbe && f.Sign < signProbe, s == signVisitor && n == 0 && f.Sign == noSign:
		pause = 0
	case s == signVisitor:
		pause = pauses[0]
	}
	if r.pair != nil { // a short-lived certificate needs several attempts before it expires too
		pause = min(pause, max(getLifetime(r.pair)/20, time.Second))
	}
	return pause
}

func getLifetime(c *tls.Certificate) time.Duration { return c.Leaf.NotAfter.Sub(c.Leaf.NotBefore) }
