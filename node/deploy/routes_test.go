package deploy

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestNoPatternIsDeployedBesideAnOldProcess(t *testing.T) {
	holding := func(name string, follows bool) response {
		return response{Table: &plan.Table{Workers: map[string]*plan.Worker{
			name: {Name: name, FollowsFile: follows, Split: plan.Split{Stable: "a"}}}}}
	}
	current, old := member{Format: plan.Format}, member{Addr: "a", Format: plan.BindingFormat}
	oldGateway := response{NoPatterns: []string{"gateway g"}}
	for i, c := range []struct {
		member  member
		list    response
		options Options
		want    string
	}{
		{current, response{}, Options{}, "[a.test/b*] [] [] <nil>"},
		{current, response{}, Options{Dev: true}, "[] [] [] <nil>"},
		{current, holding("api", true), Options{}, "[a.test/b*] [] [] <nil>"},
		{old, holding("api", false), Options{}, "[] [] [] <nil>"},
		{old, holding("api", true), Options{}, "[] [] [the routes of the Wrangler file"},
		{old, response{}, Options{}, "at a runs a version before 0.4.0; when all"},
		{current, oldGateway, Options{}, "because gateway g runs a version before 0.4.0"},
		{old, holding("shop", false), Options{}, "the key routes needs 0.4.0"},
		{old, response{}, Options{Routes: true}, "--routes needs 0.4.0"},
		{old, response{}, Options{Hosts: []string{"A.test/*"}}, "[] [a.test] [] <nil>"},
		{old, response{}, Options{Hosts: []string{"*.a.test"}}, "--host *.a.test/* needs 0.4.0"},
		{current, oldGateway, Options{Hosts: []string{"*", "a.test"}}, "--host * needs 0.4.0"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := senderFunc(func(string) (*response, error) { return &c.list, nil })
			d := &deployment{asker: asker{sender: s}, members: []member{c.member}}
			routes, err := d.fitRoutes(t.Context(),
				&Upload{Worker: "api", Routes: []string{"a.test/b*"}}, &c.options)
			got := fmt.Sprint(routes, c.options.Hosts, d.result.Warnings, err)
			if !strings.Contains(got, c.want) {
				t.Errorf("case %d: got %q, want %q", i, got, c.want)
			}
		})
	}
}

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
