package clustertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// newFront returns the pages of the test program: one that counts its visits.
func newFront(c *client.Client) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /visits/{page}", func(w http.ResponseWriter, r *http.Request) {
		n, err := actor.Call[int64](r.Context(),
			c.Object("Counter", "visits of "+r.PathValue("page")), "Increment", 1)
		fmt.Fprintf(w, "%d %v", n, err)
	})
	return mux
}

func knowUser(r *http.Request) (actor.Principal, error) {
	name := r.Header.Get("User")
	if name == "" {
		return actor.Principal{}, errors.New("who are you?")
	}
	return actor.Principal{Name: name}, nil
}

// post calls an object. A header is given as Name: value.
func post(t *testing.T, url, body string, headers ...string) (status int, answer string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(b)
}

// startWeb starts a command that serves applications, and returns its address. The command ends
// with the test.
func startWeb(t *testing.T, args ...string) (addr string) {
	t.Helper()
	p := cmdtest.Start(t, cmdtest.Command(context.Background(), args...), cmdtest.NewOutput())
	t.Cleanup(func() {
		if err := p.End(os.Interrupt); err != nil {
			t.Error(err)
		}
	})
	return p.AwaitLine(t, "web port at ")
}

func TestGateway(t *testing.T) {
	c := sharedCluster.get(t)
	at := "http://" + startWeb(t, "gateway", "--server", c.server(), "--web", "127.0.0.1:0")
	object := c.unused("Counter")
	increment := at + "/v1/objects/" + object + "/Increment"
	if status, body := post(t, increment, "5"); status != 401 ||
		!strings.Contains(body, "who are you?") {
		t.Errorf("without a login: %d %s", status, body)
	}
	if status, body := post(t, increment, "5", "User: ann"); status != 200 || body != "5" {
		t.Errorf("with a login: %d %s", status, body)
	}
	page := at + "/visits/" + url.PathEscape(object)
	for want := range 2 {
		res, err := http.Get(page)
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(res.Body)
		res.Body.Close()
		if got := fmt.Sprintf("%d <nil>", want+1); err != nil || string(b) != got {
			t.Errorf("visit %d: %s, %v", want+1, b, err)
		}
	}
}

// A key means the same object on the command line and in a URL.
func TestKeysOverHTTP(t *testing.T) {
	slowtest.Only(t)
	c := sharedCluster.get(t)
	at := "http://" + startWeb(t, "gateway", "--server", c.server(), "--web", "127.0.0.1:0",
		"--web-open")
	for i, key := range []string{"with spaces", "a/b//c", "100%", "%2F", "..", "a/../b", "Grüße",
		"+", "?x#y"} {
		n := strconv.Itoa(i + 1)
		cmdtest.Run(t, "call", "Counter/"+key, "Increment", n, "--server", c.server()).Want(t, 0)
		if status, body := post(t, at+"/v1/objects/Counter/"+url.PathEscape(key)+"/Get",
			""); status != 200 || body != n {
			t.Errorf("%s: %d %s, want %s", key, status, body, n)
		}
	}
}

func TestNodeWeb(t *testing.T) {
	addrs, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	a := addrs[0]
	at := startWeb(t, "node", "--data", t.TempDir(), "--listen", a.Listen, "--gossip", a.Gossip,
		"--http", a.HTTP, "--web", "127.0.0.1:0", "--web-open", "--web-origin",
		"https://shop.example")
	if status, body := post(t, "http://"+at+"/v1/objects/Counter/a/Increment", "5",
		"Origin: https://shop.example"); status != 200 || body != "5" {
		t.Errorf("%d %s", status, body)
	}
	if status, _ := post(t, "http://"+at+"/v1/objects/Counter/a/Increment", "5",
		"Origin: https://other.example"); status != 403 {
		t.Errorf("another origin: %d", status)
	}
}

func TestWebFlags(t *testing.T) {
	dir := t.TempDir()
	cmdtest.Run(t, "node", "--data", dir, "--web-open").Want(t, 2, "--web")
	cmdtest.Run(t, "node", "--data", dir, "--web", "127.0.0.1:0", "--web-origin",
		"shop.example").Want(t, 2, "https://shop.example.com")
	cmdtest.Run(t, "gateway", "--web", "nowhere").Want(t, 1, "--web nowhere")
	cmdtest.Run(t, "gateway", "--server", "nowhere").Want(t, 2, "--server")
}
