//go:build slow

package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/transport/web"
)

// TestLogin lets users of a provider on this machine write, each into a diary of their own.
func TestLogin(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	provider := &oidctest.Server{Algorithms: []string{oidc.ES256},
		PublicKeys: []oidctest.PublicKey{{PublicKey: key.Public(), KeyID: "k",
			Algorithm: oidc.ES256}}}
	issuer := httptest.NewServer(provider)
	defer issuer.Close()
	provider.SetIssuer(issuer.URL)
	token := func(user, client string, valid time.Duration) string {
		return oidctest.SignIDToken(key, "k", oidc.ES256, fmt.Sprintf(
			`{"iss":%q,"aud":%q,"sub":%q,"exp":%d}`, issuer.URL, client, user,
			time.Now().Add(valid).Unix()))
	}

	at := serve(t, &logins{issuer: issuer.URL, client: "diary"})
	for _, c := range []struct {
		name, token, path, body string
		status                  int
		answer                  string
	}{
		{"her own", token("anna", "diary", time.Hour), "Diary/anna/Write", `"sunny"`, 200, "1"},
		{"her own again", token("anna", "diary", time.Hour), "Diary/anna/Read", "", 200,
			`["sunny"]`},
		{"another's", token("ben", "diary", time.Hour), "Diary/anna/Read", "", 403,
			"not your diary"},
		{"no login", "", "Diary/anna/Read", "", 401, "send your ID token"},
		{"expired", token("anna", "diary", -time.Hour), "Diary/anna/Read", "", 401, "log in again"},
		{"another client", token("anna", "shop", time.Hour), "Diary/anna/Read", "", 401,
			"log in again"},
		{"changed", token("anna", "diary", time.Hour) + "x", "Diary/anna/Read", "", 401,
			"log in again"},
	} {
		r, err := http.NewRequestWithContext(t.Context(), "POST", at+"/v1/objects/"+c.path,
			strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		if c.token != "" {
			r.Header.Set("Authorization", "Bearer "+c.token)
		}
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		res.Body.Close()
		if err != nil || res.StatusCode != c.status || !strings.Contains(string(body), c.answer) {
			t.Errorf("%s: %d %s, %v; want %d %s", c.name, res.StatusCode, body, err, c.status,
				c.answer)
		}
	}
}

// serve starts a node and a port for applications, as `login node --web` does.
func serve(t *testing.T, l *logins) (url string) {
	t.Helper()
	port, err := freeport.Run(2) // the second is for gossip
	if err != nil {
		t.Fatal(err)
	}
	classes := []actor.Class{actor.Define("Diary", newDiary)}
	n, err := node.New(node.Config{Data: t.TempDir(), Listen: fmt.Sprint("127.0.0.1:", port),
		Authorize: authorize, Logger: slog.New(slog.DiscardHandler)}, classes...)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- n.Run(t.Context()) }()
	t.Cleanup(func() { // the test's context has ended
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	h, err := web.NewHandler(web.Config{Client: n.Client(), Classes: classes,
		Authenticate: l.authenticate})
	if err != nil {
		t.Fatal(err)
	}
	srv := httptest.NewServer(h)
	t.Cleanup(srv.Close)
	return srv.URL
}
