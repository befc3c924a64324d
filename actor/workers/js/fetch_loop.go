package js

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/ringfence/ringfence/transport/web/origin"
)

const (
	// hopsHeader counts the Workers that have passed on a request of a Worker.
	hopsHeader = "Ringfence-Hops"
	maxHops    = 16
)

var errLoop = fmt.Errorf("cannot fetch: %d Workers have passed this request on, so it probably "+
	"loops through a Worker's own route; use a service binding, or another host name", maxHops)

// countHop refuses a request that goes round in circles. On Cloudflare, fetch(request) skips the
// routes and reaches the origin. Here it comes back to the same Worker, and one visitor's request
// would use up the process's connections. A visitor who sends the header only fails sooner.
//
// fetch(request.url) passes no header on, so it counts from the request that the Worker serves. A
// fetch of another URL does not: Workers call themselves to continue a job, and that must go on.
func countHop(req *http.Request, address string, served *Request) error {
	hops := readHops(req)
	if served != nil && req.Method == http.MethodGet && address == served.URL {
		hops = max(hops, readHops(&http.Request{Header: served.Header}))
	}
	if hops >= maxHops {
		return errLoop
	}
	if hops > 0 {
		req.Header.Set(hopsHeader, strconv.Itoa(hops))
	}
	return nil
}

// readHops returns the number of Workers that a request has come through.
func readHops(req *http.Request) int {
	if !origin.FromWorker(req) {
		return 0
	}
	earlier, _ := strconv.ParseUint(req.Header.Get(hopsHeader), 10, 8) // absent: 0
	return int(earlier) + 1
}

// findRequest returns the request that in serves, or nil in an object.
func (in *instance) findRequest() *Request {
	if in.request == nil {
		return nil
	}
	return in.request.from
}
