package js_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/egress"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

const workerMark = "Ringfence-Forwarded"

func TestCodeCannotChangeTheMarkOfItsRequests(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/moved" {
			http.Redirect(w, r, "/", http.StatusFound)
			return
		}
		fmt.Fprint(w, r.Header[workerMark])
	}))
	defer server.Close()
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: server.Listener.Addr().String()})
	}})
	defer proxy.Close()
	s := newSite(t)
	for _, to := range []string{server.URL, server.URL + "/moved", proxy.URL} {
		for _, headers := range []string{"", "'ringfence-forwarded': ''",
			"connection: 'ringfence-forwarded'"} {
			code := fmt.Sprintf("return fetch('%s', { headers: { %s } })", to, headers)
			s.want(code, "[worker]")
			s.want("return inside(`"+code+"`)", "[worker]")
		}
	}
	s.is("await fetch('"+proxy.URL+"', { method: 'CONNECT' })", "TypeError: ...")
}

func TestFetchReachesOnlyAllowedAddresses(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(new(origin))
	defer server.Close()
	const refused = "Error: cannot connect to ..."
	for flag, want := range map[string]string{"none": refused, "public,10.0.0.0/8": refused,
		"public,127.0.0.1": "200"} {
		rules, err := egress.Parse(strings.Split(flag, ","))
		if err != nil {
			t.Fatal(err)
		}
		w := jstest.NewWith(t, js.Config{Isolates: 1, FetchAllow: rules},
			jstest.NewProgram(siteCode))
		s := site{t, w.Runtime, w.Source.Program.Load(), w}
		for _, host := range []string{"127.0.0.1", "localhost", "0x7f.1", "[::ffff:127.0.0.1]"} {
			to := strings.Replace(server.URL, "127.0.0.1", host, 1)
			s.is("return (await fetch('"+to+"')).status", want)
		}
	}
}
