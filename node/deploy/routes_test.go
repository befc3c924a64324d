package deploy

import (
	"net/http/httptest"
	"testing"
)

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
