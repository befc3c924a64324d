package deploy

import (
	"net/http/httptest"
	"testing"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestOldProcessesGetNoTableWithPatterns(t *testing.T) {
	for host, readable := range map[string]bool{"a.test/*": true, "a.test/b*": false} {
		var table plan.Table
		_, err := table.Announce(&plan.Change{ID: "one", Kind: plan.KindDeploy, Worker: "api",
			Code: &plan.Code{Manifest: hashOf(nil), Percent: 100, Hosts: &[]string{host}}})
		if err != nil || (checkReadable(&table, plan.BindingFormat) == nil) != readable {
			t.Errorf("%s: format %d, %v", host, table.Head.Format, err)
		}
	}
}

func TestRoutesSeeTheURLOfTheWorker(t *testing.T) {
	for _, c := range [][3]string{
		{"/a/../%62?c", "", "http /a/../%62?c"},
		{"http://a.test/a/../%62?c", "", "http /a/../%62?c"},
		{"https://a.test", "http", "https /"},
		{"/", "http, HTTPS", "https /"},
		{"/", "https, http", "http /"},
	} {
		r := httptest.NewRequest("GET", c[0], nil)
		r.Header.Set("X-Forwarded-Proto", c[1])
		if q := describeRequest(r, true); q.Scheme+" "+q.Target != c[2] {
			t.Errorf("%q: got %+v", c, q)
		}
	}
}
