package acme

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	protocol "github.com/mholt/acmez/v3/acme"

	"github.com/ringfence/ringfence/cmd/internal/e2e/acmetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// readReplaces returns that field of a new order, and leaves the request readable.
func readReplaces(r *http.Request) string {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))

	var signed struct{ Payload string }
	var order protocol.Order
	_ = json.Unmarshal(body, &signed)
	payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload)
	_ = json.Unmarshal(payload, &order)
	return order.Replaces
}

func TestRenewalNamesTheCertificateThatItReplaces(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for refusal, status := range map[string]int{"none": 0, "unauthorized": 403, "malformed": 404,
		"alreadyReplaced": 409, "rateLimited": 429} {
		t.Run(refusal, func(t *testing.T) {
			p, name := startPort(t, 0), strings.ToLower(refusal)+".renewed.test"
			var mu sync.Mutex
			var first string // the ID of the first certificate
			var orders []string
			p.ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				mu.Lock()
				defer mu.Unlock()
				_, id, asksAdvice := strings.Cut(r.URL.Path, "renewalInfo/")
				switch {
				case asksAdvice && first == "" && p.has(name): // the library asks earlier too
					first = id
					w.Header().Set("Content-Type", "application/json")
					fmt.Fprint(w, `{"suggestedWindow":
						{"start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z"}}`)
					return true
				case r.URL.Path != "/"+acmetest.NewOrder:
					return false
				}

				replaces := readReplaces(r)
				orders = append(orders, replaces)
				if status != 0 && replaces != "" {
					acmetest.Refuse(w, status, refusal, "no")
				}
				return status != 0 && replaces != ""
			})

			p.deploy(name)
			if status == http.StatusTooManyRequests {
				p.awaitTrouble("the CA's rate limit is reached")
			} else {
				p.await("the second certificate is served", func() bool {
					pair, _ := p.findCertificate(name)
					if pair == nil {
						return false
					}
					id, _ := protocol.ARIUniqueIdentifier(pair.Leaf)
					mu.Lock()
					defer mu.Unlock()
					return first != "" && id != first
				})
			}

			mu.Lock()
			defer mu.Unlock()
			want := []string{"", first}
			if status != 0 && status != http.StatusTooManyRequests {
				want = append(want, "")
			}
			if !slices.Equal(orders, want) {
				t.Errorf("the orders replace %q, want %q", orders, want)
			}
		})
	}
}
