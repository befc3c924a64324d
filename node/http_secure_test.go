package node

import (
	"crypto/tls"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// TestPortFollowsItsFiles: a running node takes a new token and a new certificate for --http.
func TestPortFollowsItsFiles(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ca, cfg := t.TempDir(), quietConfig(t, t.TempDir())
	cfg.HTTP, cfg.HTTPTLS, cfg.Shards = "127.0.0.1:0", t.TempDir(), 1
	cfg.AdminTokenFile = filepath.Join(ca, "token")
	must(secure.NewAuthority(ca, "shop", time.Hour))
	install := func(name, token string) {
		id := secure.Identity{Principal: tcp.Principal{Role: tcp.RoleNode, Name: name}}
		must(secure.Issue(ca, cfg.HTTPTLS, id, time.Hour))
		must(os.WriteFile(cfg.AdminTokenFile, []byte(token+"\n"), 0o600))
	}
	install("one", "the first token")
	n := launch(t, cfg)
	waitServing(t, n)
	browser := &http.Client{Timeout: time.Minute, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	send := func(method, name, body string, header ...string) *http.Response {
		t.Helper()
		r, err := http.NewRequest(method, "https://"+n.httpLn.Addr().String()+"/v1/admin/"+name,
			strings.NewReader(body))
		must(err)
		if header != nil {
			r.Header.Set(header[0], header[1])
		}
		resp, err := browser.Do(r)
		must(err)
		t.Cleanup(func() { resp.Body.Close() })
		return resp
	}
	admitted := func(header ...string) bool {
		return send("GET", "classes", "", header...).StatusCode == http.StatusOK
	}
	cookies := send("POST", "login", `{"token": "the first token"}`).Cookies()
	if len(cookies) != 1 || !cookies[0].Secure {
		t.Fatalf("the cookies are %v", cookies)
	}
	session := []string{"Cookie", cookies[0].Name + "=" + cookies[0].Value}
	tail := send("GET", "tail", "", session...)
	if tail.StatusCode != http.StatusOK || admitted() {
		t.Fatalf("the tail answers %s; without a token: %v", tail.Status, admitted())
	}

	install("two", "the second token")
	_, err := io.Copy(io.Discard, tail.Body) // it ends with the old token
	must(err)
	if admitted(session...) || admitted("Authorization", "Bearer the first token") ||
		!admitted("Authorization", "Bearer the second token") {
		t.Error("the old token is still in use")
	}
	await := func(done func() bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !done(); time.Sleep(50 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("the states are %+v", n.security.states())
			}
		}
	}
	must(os.Remove(cfg.AdminTokenFile))
	await(func() bool {
		return send("GET", "classes", "").TLS.PeerCertificates[0].Subject.CommonName == "node/two"
	})
	await(func() bool {
		return slices.ContainsFunc(n.security.states(),
			func(s secure.State) bool { return s.Kind == secure.KindToken && s.Failed != "" })
	})
	if admitted() || admitted("Authorization", "Bearer ") ||
		!admitted("Authorization", "Bearer the second token") {
		t.Error("a missing file has changed who is let in")
	}
}
