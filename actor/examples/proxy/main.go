// Command proxy stands in front of an existing HTTP service. It lets each caller send five requests
// at once, and after that one per second. All proxies of a cluster share these limits.
//
//	SERVICE=http://127.0.0.1:8080 go run ./actor/examples/proxy up
package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/transport/client"
)

const (
	burst     = 5
	perSecond = 1
	patience  = time.Second // how long to wait for a limiter
)

func main() {
	service, err := url.Parse(cmp.Or(os.Getenv("SERVICE"), "http://127.0.0.1:8080"))
	if err != nil {
		log.Fatal(err)
	}
	cmd.App{
		Classes: []actor.Class{stock.RateLimiter()},
		Web: func(c *client.Client) http.Handler {
			return limited(c, httputil.NewSingleHostReverseProxy(service))
		},
	}.Main()
}

// limited passes requests on to next if the caller's limit allows them.
func limited(c *client.Client, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		wait, err := take(r.Context(), c, caller(r))
		switch {
		case err != nil: // if a limiter is down, the service must still work
			log.Printf("no limit for %s: %v", caller(r), err)
		case wait > 0:
			w.Header().Set("Retry-After", strconv.Itoa(int(wait.Seconds())+1))
			http.Error(w, "Too many requests. Please wait a moment.", http.StatusTooManyRequests)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// take returns how long the caller must wait, or 0.
func take(ctx context.Context, c *client.Client, caller string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	reply, err := stock.NewRateLimiterRef(c, caller).Take(ctx,
		stock.TakeRequest{PerSecond: perSecond, Burst: burst})
	if err != nil || reply.Allowed {
		return 0, err
	}
	return time.Duration(reply.RetryAfter) * time.Millisecond, nil
}

// caller returns the key that a request is limited by: an API key, or otherwise an address. The
// service must refuse unknown API keys. The hash keeps them out of logs, and bounds their length.
func caller(r *http.Request) string {
	if key := r.Header.Get("X-API-Key"); key != "" {
		return fmt.Sprintf("key %x", sha256.Sum256([]byte(key)))
	}
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return "address " + host
}
