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
func countHop(req *http.Request) error {
	if !origin.FromWorker(req) {
		return nil
	}
	hops, _ := strconv.ParseUint(req.Header.Get(hopsHeader), 10, 8) // absent: 0
	if hops++; hops >= maxHops {
		return errLoop
	}
	req.Header.Set(hopsHeader, strconv.FormatUint(hops, 10))
	return nil
}
