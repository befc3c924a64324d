package node

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

func mustDo(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// makeSigningDir returns a --tls directory that also has the authority's key.
func makeSigningDir(t *testing.T) string {
	dir := t.TempDir()
	mustDo(t, secure.NewAuthority(dir, "shop", time.Hour))
	mustDo(t, secure.Issue(dir, dir,
		secure.Identity{Principal: tcp.Principal{Role: tcp.RoleNode, Name: "all"}}, time.Hour))
	return dir
}

func launchSigning(t *testing.T) *running {
	cfg := quietConfig(t, t.TempDir())
	cfg.TLS, cfg.Shards = makeSigningDir(t), 4
	n := launch(t, cfg)
	waitServing(t, n)
	return n
}

func createToken(t *testing.T, n *running, spec tokens.Spec) *secure.AccessToken {
	t.Helper()
	secret, _, err := tokens.Create(t.Context(), n.Client(), []string{n.Addr()}, spec)
	mustDo(t, err)
	return secret
}

func revokeToken(t *testing.T, n *running, name string) {
	t.Helper()
	_, err := tokens.Revoke(t.Context(), n.Client(), []string{n.Addr()}, name)
	mustDo(t, err)
}

func logIn(t *testing.T, n *running, token *secure.AccessToken) (*secure.Login, error) {
	l := secure.NewLogin(token, func() []string { return []string{n.Addr()} }, nil)
	return l, l.Refresh(t.Context())
}

func join(t *testing.T, n *running, token *secure.AccessToken) (*secure.Enrolment, error) {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	nc, err := net.Dial("tcp", n.Addr())
	mustDo(t, err)
	return secure.Enrol(t.Context(), nc, token, key, true)
}

func connectAs(t *testing.T, n *running, s tcp.Security, f *frames) (*tcp.Conn, error) {
	return tcp.Dial(t.Context(), n.Addr(), transport.Hello{Purpose: transport.PurposeCalls},
		tcp.DialOptions{Handler: f, Security: s})
}

// askConsole sends a request to the console from this machine, and returns the response.
func askConsole(n *running, name, body, header string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, "http://localhost/v1/admin/"+name,
		strings.NewReader(body))
	if key, value, ok := strings.Cut(header, ": "); ok {
		r.Header.Set(key, value)
	}
	r.RemoteAddr = "127.0.0.1:1"
	w := httptest.NewRecorder()
	wiring.Of(n).Console().ServeHTTP(w, r)
	return w
}

// listOperations returns the names below /v1/admin/.
func listOperations(n *running, admin *secure.AccessToken) []string {
	names := append(slices.Sorted(maps.Keys(access.Requests)), "call-as", "runs", "worker-list",
		"worker-traffic", "worker-day", "worker-files", "worker-patch", "worker-diff",
		"worker-preview", "worker-deploy", "worker-rollback")
	return slices.DeleteFunc(names, func(name string) bool {
		return askConsole(n, name, "[", "Authorization: Bearer "+admin.Reveal()).Code ==
			http.StatusNotFound
	})
}

// TestEndedTokensOpenNothing tries every request and route without a certificate, and with an
// expired, a revoked and a used token. The first two also have a certificate and a cookie from the
// time when they were valid.
func TestEndedTokensOpenNothing(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	n := launchSigning(t)
	admin := createToken(t, n, tokens.Spec{Name: "ann", Role: tcp.RoleAdmin})
	operations := listOperations(n, admin)
	if len(operations) < 30 {
		t.Fatalf("only %v are served", operations)
	}
	type holder struct {
		token   *secure.AccessToken
		login   tcp.Security
		cookie  string
		refusal string
	}
	holders := map[string]*holder{"none": {token: secure.NewAccessToken(),
		refusal: "does not know"}}
	holders["none"].token.Fingerprint, holders["none"].token.Addr = admin.Fingerprint, admin.Addr
	// A busy machine may need longer to log in than the token lasts.
	for life := time.Second; holders["expired"] == nil || holders["revoked"] == nil; life *= 2 {
		for name, life := range map[string]time.Duration{"expired": life, "revoked": 0} {
			if holders[name] != nil {
				continue
			}
			h := &holder{refusal: name, token: createToken(t, n,
				tokens.Spec{Name: name, Role: tcp.RoleAdmin, Life: life})}
			w := askConsole(n, "login", `{"token":"`+h.token.Reveal()+`"}`, "")
			l, err := logIn(t, n, h.token)
			h.login, h.cookie = l, w.Header().Get("Set-Cookie")
			if err == nil && h.cookie != "" {
				holders[name] = h
			}
		}
	}
	revokeToken(t, n, "revoked")
	used := createToken(t, n, tokens.Spec{Name: "used", Role: tcp.RoleNode, Life: time.Hour})
	if _, err := logIn(t, n, used); err == nil {
		t.Error("a node's token logs in")
	}
	if e, err := join(t, n, used); err != nil || e.AuthorityKey == nil {
		t.Fatalf("cannot join: %v", err)
	}
	holders["used"] = &holder{token: used, refusal: "used"}
	for until := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if _, err := n.tokens.FindValid(holders["expired"].token.ID()); err != nil {
			break
		} else if time.Now().After(until) {
			t.Fatal("the token does not expire")
		}
	}

	for name, h := range holders {
		_, errLogin := logIn(t, n, h.token)
		_, errJoin := join(t, n, h.token)
		for _, err := range []error{errLogin, errJoin} {
			if transport.CodeOf(err) != transport.CodeForbidden ||
				!strings.Contains(err.Error(), h.refusal) {
				t.Errorf("%s enrols: %v", name, err)
			}
		}
		// No request and no frame is read before the handshake has succeeded.
		if c, err := connectAs(t, n, h.login, new(frames)); err == nil {
			c.Close()
			t.Errorf("%s connects", name)
		}
		cookie, _, _ := strings.Cut(h.cookie, ";")
		for _, op := range operations {
			for _, header := range []string{"", "Authorization: Bearer " + h.token.Reveal(),
				"Cookie: " + cookie} {
				if w := askConsole(n, op, "{}",
					header); w.Code != http.StatusUnauthorized {
					t.Errorf("%s uses %s with %.13q: %d", name, op, header, w.Code)
				}
			}
		}
		if w := askConsole(n, "login", `{"token":"`+h.token.Reveal()+`"}`, ""); w.Code !=
			http.StatusUnauthorized {
			t.Errorf("%s logs in to the console: %d", name, w.Code)
		}
	}
}

// TestTokensHaveTheirRoles sends every frame, request and route with a token of each role.
func TestTokensHaveTheirRoles(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	n := launchSigning(t)
	operations := listOperations(n, createToken(t, n,
		tokens.Spec{Name: "ann", Role: tcp.RoleAdmin}))
	// All that a deployer may send. The others are refused whatever their bodies say.
	ofDeployer := strings.Fields(`ping ring withdraw owners tail errors storage pages workers.list
		workers.members workers.put workers.announce workers.progress workers.switch workers.abort
		worker-list worker-traffic worker-day worker-files worker-patch worker-diff worker-deploy
		worker-rollback workers.compat ports classes objects inspect tables sql summaries failing
		find runs workers.purge workers.remove workers.runs failed-alarms`)
	ofReader := strings.Fields("runs worker-list worker-traffic worker-day")
	for _, role := range []string{tcp.RoleAdmin, tcp.RoleDeployer, tcp.RoleReader, tcp.RoleClient} {
		spec := tokens.Spec{Name: role, Role: role}
		if role == tcp.RoleDeployer {
			spec.Workers = []string{"shop"}
		}
		mayUse := func(name string) bool {
			_, isRequest := access.Requests[name]
			if role == tcp.RoleDeployer {
				return slices.Contains(ofDeployer, name)
			} else if isRequest {
				return access.Request(name).Allows(role)
			}
			return role == tcp.RoleAdmin || role == tcp.RoleReader &&
				slices.Contains(ofReader, name)
		}
		token := createToken(t, n, spec)
		l, err := logIn(t, n, token)
		mustDo(t, err)
		dial := func(s tcp.Security, f *frames) (*tcp.Conn, error) { return connectAs(t, n, s, f) }
		for kind, right := range access.Frames {
			if got := sendFrame(t, l, kind, dial); got != right.Allows(role) {
				t.Errorf("frame %v by %s: allowed %v", kind, role, got)
			}
		}
		c, err := dial(l, new(frames))
		mustDo(t, err)
		defer c.Close()
		for name := range access.Requests {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			resp, err := c.Roundtrip(ctx, transport.Request{Name: name, Body: []byte("[")})
			cancel()
			mustDo(t, err)
			if (resp.Code != transport.CodeForbidden) != mayUse(name) {
				t.Errorf("request %s by %s: %q", name, role, resp.Error)
			}
		}
		session := askConsole(n, "login", `{"token":"`+token.Reveal()+`"}`, "")
		cookie, _, _ := strings.Cut(session.Header().Get("Set-Cookie"), ";")
		for _, op := range operations {
			for _, header := range []string{"Authorization: Bearer " + token.Reveal(),
				"Cookie: " + cookie} {
				w := askConsole(n, op, "[", header)
				if refused := strings.Contains(w.Body.String(),
					"one of the roles"); refused == mayUse(op) ||
					w.Code == http.StatusUnauthorized {
					t.Errorf("route %s by %s: %d %s", op, role, w.Code, w.Body)
				}
			}
		}
	}
}

// TestEnrolmentCarriesNoFrames: a peer without a role would have all rights.
func TestEnrolmentCarriesNoFrames(t *testing.T) {
	t.Parallel()
	n := launchSigning(t)
	dir := makeSigningDir(t) // of another cluster
	own, err := tls.LoadX509KeyPair(dir+"/tls.crt", dir+"/tls.key")
	mustDo(t, err)
	hello := transport.AppendFrame(nil, transport.Header{Kind: transport.KindHello},
		transport.AppendHello(nil, &transport.Hello{MinVersion: 1, MaxVersion: 2,
			Purpose: transport.PurposeCalls}))
	for _, sent := range []string{string(hello), "{}\n" + string(hello),
		`{"id":"` + strings.Repeat("a", 1500)} {
		c, err := tls.Dial("tcp", n.Addr(), &tls.Config{InsecureSkipVerify: true,
			NextProtos: []string{"ringfence-enrol/1"}, Certificates: []tls.Certificate{own}})
		mustDo(t, err)
		defer c.Close()
		_, err = io.WriteString(c, sent)
		mustDo(t, err)
		in := bufio.NewReader(c)
		line, _ := in.ReadString('\n')
		if rest, _ := io.ReadAll(in); !strings.HasPrefix(line, `{"error":`) || len(rest) > 0 {
			t.Errorf("%.20q: got %q and %q", sent, line, rest)
		}
	}
}

func TestRevocationEndsConnectionsOnAllNodes(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	dir, byHand := makeSigningDir(t), t.TempDir()
	nodes := trio(t, func(_ int, c *Config) { c.TLS, c.Shards = dir, 4 })
	waitServing(t, nodes...)
	mustDo(t, secure.Issue(dir, byHand,
		secure.Identity{Principal: tcp.Principal{Role: tcp.RoleAdmin, Name: "ann"}}, time.Hour))
	files, err := secure.Open(byHand, nil)
	mustDo(t, err)
	token := createToken(t, nodes[0], tokens.Spec{Name: "ann", Role: tcp.RoleAdmin})
	l, err := logIn(t, nodes[1], token) // at once, and at another node
	mustDo(t, err)
	other := createToken(t, nodes[0], tokens.Spec{Name: "app", Role: tcp.RoleClient})
	cl, err := client.Dial(t.Context(), nil, &client.Options{Token: other.Reveal()})
	mustDo(t, err)
	defer cl.Close()

	ended := make(chan struct{})
	for _, n := range nodes {
		for _, s := range []tcp.Security{l, files} {
			c, err := tcp.Dial(t.Context(), n.Addr(),
				transport.Hello{Purpose: transport.PurposeCalls},
				tcp.DialOptions{Handler: closeSignal(ended), Security: s})
			mustDo(t, err)
			defer c.Close()
		}
	}
	console := httptest.NewServer(wiring.Of(nodes[2]).Console())
	defer console.Close()
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, console.URL+"/v1/admin/tail",
		nil)
	r.Header.Set("Authorization", "Bearer "+token.Reveal())
	tail, err := console.Client().Do(r)
	mustDo(t, err)
	if tail.StatusCode != http.StatusOK {
		t.Fatal(tail.Status)
	}
	defer tail.Body.Close()
	go func() {
		_, _ = io.Copy(io.Discard, tail.Body)
		ended <- struct{}{}
	}()

	revokeToken(t, nodes[0], "admin/ann")
	for i := range 2*len(nodes) + 1 {
		select {
		case <-ended:
		case <-time.After(30 * time.Second):
			t.Fatalf("only %d connections have ended", i)
		}
	}
	for i := range 20 {
		increment(t, cl, fmt.Sprint(i))
	}
}

type closeSignal chan<- struct{}

func (closeSignal) Frame(*tcp.Conn, transport.Header, []byte) {}
func (c closeSignal) Closed(_ *tcp.Conn, err error) {
	if !errors.Is(err, tcp.ErrClosed) {
		c <- struct{}{}
	}
}

func TestNobodyReadsTheVault(t *testing.T) {
	t.Parallel()
	n := launchSigning(t)
	const planted = "planted-key"
	own := vault.NewClient(n.Client(), vault.ACME)
	mustDo(t, own.Put(t.Context(), "key", []byte(planted)))
	token := createToken(t, n, tokens.Spec{Name: "ann", Role: tcp.RoleAdmin})
	bearer := "Authorization: Bearer " + token.Reveal()
	for shard := range 4 {
		for _, body := range []string{`{"shard":%d}`, `{"shard":%d,"class":"RingfenceVault"}`,
			`{"shard":%d,"class":"RingfenceVault","key":"acme"}`} {
			w := askConsole(n, "export", fmt.Sprintf(body, shard), bearer)
			if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), `"objects":[]`) {
				t.Errorf("export %s: %d %s", body, w.Code, w.Body)
			}
		}
	}
	const object = `{"object":"RingfenceVault/acme"`
	for name, body := range map[string]string{"storage": object + "}", "inspect": object + "}",
		"pages": object + "}", "tables": object + "}", "delete": object + "}",
		"evict": object + "}",
		"sql":   object + `,"query":"SELECT 1"}`, "import": object + `,"storage":[]}`,
		"call": object + `,"method":"write"}`, "objects": `{"class":"RingfenceVault"}`} {
		if w := askConsole(n, name, body, bearer); !strings.Contains(w.Body.String(),
			"cluster's own") {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
	}
	cl, err := client.Dial(t.Context(), nil, &client.Options{Token: token.Reveal()})
	mustDo(t, err)
	defer cl.Close()
	_, errAdmin := vault.NewClient(cl, vault.ACME).Get(t.Context(), "key")
	_, errTokens := vault.NewClient(n.Client(), vault.Cluster).Get(t.Context(), "tokens")
	_, errCall := actor.Call[int](t.Context(), cl.Object(access.ClassVault, "acme"), "write", nil)
	if transport.CodeOf(errAdmin) != transport.CodeForbidden ||
		transport.CodeOf(errTokens) != transport.CodeForbidden ||
		!errors.Is(errCall, actor.ErrForbidden) {
		t.Errorf("got %v, %v and %v", errAdmin, errTokens, errCall)
	}
	if e, err := own.Get(t.Context(), "key"); err != nil || string(e.Value) != planted {
		t.Errorf("the value is now %v, %v", e, err)
	}
}

func TestConcurrentTokensAreAllKept(t *testing.T) {
	t.Parallel()
	n := launchSigning(t)
	failed := make(chan error)
	const creators = 20
	for i := range creators {
		go func() {
			_, _, err := tokens.Create(t.Context(), n.Client(), []string{n.Addr()},
				tokens.Spec{Name: fmt.Sprint("t", i), Role: tcp.RoleReader})
			failed <- err
		}()
	}
	for range creators {
		mustDo(t, <-failed)
	}
	if l, err := tokens.Read(t.Context(), n.Client(), []string{n.Addr()}); err != nil ||
		len(l.Tokens) != creators || l.Tokens[0].Hash != nil {
		t.Errorf("got %+v, %v", l, err)
	}
}

// TestRotationEndsTokens: the thief of a server may have created tokens. The new fingerprint
// is public, so only the nodes can refuse them.
func TestRotationEndsTokens(t *testing.T) {
	t.Parallel()
	cfg := quietConfig(t, t.TempDir())
	cfg.TLS, cfg.Shards = makeSigningDir(t), 4
	n := launch(t, cfg)
	waitServing(t, n)
	spec := tokens.Spec{Name: "ann", Role: tcp.RoleAdmin}
	token := createToken(t, n, spec)
	session := askConsole(n, "login", `{"token":"`+token.Reveal()+`"}`, "")
	cookie, _, _ := strings.Cut(session.Header().Get("Set-Cookie"), ";")

	mustDo(t, os.CopyFS(cfg.TLS+"/new", os.DirFS(makeSigningDir(t))))
	for _, name := range []string{"ca.crt", "ca.key", "tls.crt", "tls.key"} {
		mustDo(t, os.Rename(cfg.TLS+"/new/"+name, cfg.TLS+"/"+name))
	}
	for until := time.Now().Add(time.Minute); n.security.files.Fingerprint() ==
		token.Fingerprint; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(until) {
			t.Fatal("the node does not load the new CA")
		}
	}
	token.Fingerprint = n.security.files.Fingerprint()
	if _, err := logIn(t, n, token); err == nil || !strings.Contains(err.Error(), "rotated") {
		t.Errorf("it logs in with the new fingerprint: %v", err)
	}
	for _, header := range []string{"Authorization: Bearer " + token.Reveal(), "Cookie: " + cookie} {
		if w := askConsole(n, "status", "{}", header); w.Code != http.StatusUnauthorized {
			t.Errorf("it uses the console with %.13q: %d", header, w.Code)
		}
	}

	next := createToken(t, n, tokens.Spec{Name: "bob", Role: tcp.RoleAdmin})
	list := askConsole(n, "token-list", "{}", "Authorization: Bearer "+next.Reveal())
	for _, state := range []string{tokens.StateUntrusted, tokens.StateValid} {
		if strings.Count(list.Body.String(), `"state":"`+state+`"`) != 1 {
			t.Errorf("want one token that is %s: %s", state, list.Body)
		}
	}

	revokeToken(t, n, spec.Name)
	_, err := logIn(t, n, createToken(t, n, spec))
	mustDo(t, err)
}

// TestStoredListOpensNoSession: backups and data directories have the list.
func TestStoredListOpensNoSession(t *testing.T) {
	t.Parallel()
	n := launchSigning(t)
	token := createToken(t, n, tokens.Spec{Name: "ann", Role: tcp.RoleAdmin})
	session := askConsole(n, "login", `{"token":"`+token.Reveal()+`"}`, "")
	cookie, _, _ := strings.Cut(session.Header().Get("Set-Cookie"), ";")
	stored := n.tokens.Find(token.ID())
	sign := func(key []byte, until, proof string) string {
		text := stored.ID + "." + until + "." + proof
		m := hmac.New(sha256.New, key)
		m.Write([]byte("console " + text))
		return fmt.Sprintf("ringfence_token=%s.%x", text, m.Sum(nil))
	}
	const later = "99999999999"
	proof := strings.Split(cookie, ".")[2]
	for given, want := range map[string]int{
		cookie:                                http.StatusOK,
		sign(stored.SessionKey, later, proof): http.StatusOK, // so the others have the right format
		sign(stored.Hash, later, ""):          http.StatusUnauthorized,
		sign(stored.Hash, later, proof):       http.StatusUnauthorized, // to prolong a session
		sign(stored.SessionKey, later, ""):    http.StatusUnauthorized,
		sign(stored.SessionKey, later, hex.EncodeToString(stored.Hash)): http.StatusUnauthorized,
	} {
		if w := askConsole(n, "status", "{}", "Cookie: "+given); w.Code != want {
			t.Errorf("%s: got %d, want %d", given, w.Code, want)
		}
	}
}

// TestConsoleCallsNoReservedMethod: the node makes the call, and its certificate may send these.
func TestConsoleCallsNoReservedMethod(t *testing.T) {
	t.Parallel()
	n := launchSigning(t)
	token := createToken(t, n, tokens.Spec{Name: "app", Role: tcp.RoleClient})
	for _, method := range []string{"socket.open", "message.Increment"} {
		w := askConsole(n, "call", `{"object":"Counter/a","method":"`+method+`"}`,
			"Authorization: Bearer "+token.Reveal())
		if w.Code != http.StatusForbidden {
			t.Errorf("%s: %d %s", method, w.Code, w.Body)
		}
	}
}

func TestDeployerTailsNoGoClass(t *testing.T) {
	t.Parallel()
	n := launchSigning(t)
	class := n.workers.ListGoClasses()[0]
	token := createToken(t, n,
		tokens.Spec{Name: "ci", Role: tcp.RoleDeployer, Workers: []string{class, "shop"}})
	ctx := access.WithPeer(t.Context(),
		access.Peer{Principal: n.tokens.Find(token.ID()).Principal()})
	_, shows, err := n.operators.LimitTail(ctx, nil)
	mustDo(t, err)
	if shows(class) || !shows("shop") {
		t.Errorf("it shows %s: %v, and shop: %v", class, shows(class), shows("shop"))
	}
}

func TestDeployerWithAPrefixTailsOnlyItsWorkers(t *testing.T) {
	t.Parallel()
	n := launchSigning(t)
	token := createToken(t, n,
		tokens.Spec{Name: "ci", Role: tcp.RoleDeployer, Workers: []string{"shop-pr-*"}})
	ctx := access.WithPeer(t.Context(),
		access.Peer{Principal: n.tokens.Find(token.ID()).Principal()})

	for _, objects := range [][]string{nil, {"shop-pr-1"}} {
		limited, shows, err := n.operators.LimitTail(ctx, objects)
		mustDo(t, err)
		if len(limited) == 0 || shows("shop") || shows("shop-pr-1") != (objects != nil) {
			t.Errorf("for %v, the filter is %v, or shows the wrong Workers", objects, limited)
		}
	}
	if _, _, err := n.operators.LimitTail(ctx, []string{"shop"}); err == nil {
		t.Error("it may tail shop")
	}
}
