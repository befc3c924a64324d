//go:build slow

package setupcmd_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/acmetest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
)

const (
	shopConfig = `{"name": "shop", "main": "index.js", "compatibility_date": "2026-06-01",
		"routes": ["shop.example.com/*", {"pattern": "shop.example.org", "custom_domain": true},
			"*/ui/*"],
		"durable_objects": {"bindings": [{"name": "VISITS", "class_name": "Visits"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Visits"]}]}`
	shopCode = `import { DurableObject } from "cloudflare:workers"
		export class Visits extends DurableObject {
			add() {
				this.ctx.storage.kv.put("n", (this.ctx.storage.kv.get("n") ?? 0) + 1)
				return this.ctx.storage.kv.get("n")
			}
		}
		export default {
			async fetch(request, env) {
				const key = new URL(request.url).search
				return new Response(key ? String(await env.VISITS.getByName(key).add()) : "shop")
			},
		}`
)

// internet has the machines of the page on one bridge. The test is their CA and their visitor.
type internet struct {
	t        *testing.T
	lan      *rig.Network
	ca       *acmetest.CA
	machines map[string]*machine
	page     string
	token    string   // that a command has printed last
	tokens   []string // all of them
	dead     string   // the ID of a node
}

var addresses = map[string]string{"one": "198.51.100.1", "two": "198.51.100.2",
	"three": "198.51.100.3", "four": "198.51.100.4", "laptop": "198.51.100.10",
	"ci": "198.51.100.11"}

// newInternet makes the named machines. lifetime is that of certificates, or 0 for 90 days.
func newInternet(t *testing.T, lifetime time.Duration, names ...string) *internet {
	lan := rig.NewNetwork(t, "198.51.100.254/24")
	w := &internet{t: t, lan: lan, machines: map[string]*machine{},
		page: pagetest.Read(t, "../../docs/going-live.md"),
		ca:   acmetest.Start(t, acmetest.Options{IP: lan.Self.IP, Lifetime: lifetime})}
	shared := t.TempDir()
	for name, text := range map[string]string{"wrangler.json": shopConfig, "index.js": shopCode,
		"sudo": "#!/bin/sh\nexec \"$@\"\n"} {
		check(t, os.WriteFile(filepath.Join(shared, name), []byte(text), 0o755))
	}
	for _, name := range names {
		m := newMachine(t)
		lan.Connect(rig.Host{PID: m.pid}, addresses[name])
		m.must(fmt.Sprintf(`mkdir -p /etc/ssl/certs /mnt/backup /mnt/home %[2]s/backup; cd %[2]s
			cat %[1]s > /etc/ssl/certs/ca-certificates.crt
			mount --bind backup /mnt/backup
			cp sudo /usr/local/bin; cp wrangler.json index.js /mnt/home
			ln -s $R /mnt/home/ringfence; cp $R /usr/local/bin/ringfence`, w.ca.TrustFile, shared))
		w.machines[name] = m
	}
	return w
}

// point sets the DNS records of all names. The CA asks the last server.
func (w *internet) point(servers ...string) {
	hosts := "127.0.0.1 localhost one two three four\n"
	for _, name := range servers {
		hosts += addresses[name] + " ops.example.com\n"
		w.ca.Point("*", addresses[name])
	}
	for _, m := range w.machines {
		m.must("printf '" + hosts + "' > /etc/hosts")
	}
}

var (
	prompt    = regexp.MustCompile(`(?m)^    (\w+)\$ ([^#\n]+)`)
	tokenText = regexp.MustCompile(`rf1_\S+`)
)

// follow runs the commands of a section of the page. doctor may need some attempts.
func (w *internet) follow(heading string) {
	_, section, _ := strings.Cut(w.page, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	lines := prompt.FindAllStringSubmatch(section, -1)
	if len(lines) < 3 {
		w.t.Fatalf("the section %q has %d commands", heading, len(lines))
	}
	for _, l := range lines {
		line, began := strings.NewReplacer("TOKEN", w.token, "NODE", w.dead).Replace(l[2]),
			time.Now()
		if strings.Contains(line, "setup ops") && heading != "Upgrading" { // never the real CA
			line += " --acme " + w.ca.URL + " --timing slow"
		}
		if strings.HasSuffix(line, "doctor") {
			w.await(l[1], line, "nothing is wrong")
		}
		out := w.machines[l[1]].must("cd /mnt/home; export HOME=/mnt/home; " + line)
		if token := tokenText.FindString(out); token != "" {
			w.token, w.tokens = token, append(w.tokens, token)
		}
		w.t.Logf("%s$ %s (%v)\n%s", l[1], l[2], time.Since(began).Round(time.Millisecond), out)
	}
}

// cronJob returns the command of the page's line for cron, with the environment that cron gives it.
func (w *internet) cronJob() string {
	m := regexp.MustCompile(`<!-- test: cron -->\s+(?:\S+ ){5}root ([^%'\n]+)\n`).
		FindStringSubmatch(w.page)
	if m == nil {
		w.t.Fatal("the page has no line for cron")
	}
	return "HOME=/root PATH=/usr/bin:/bin sh -c '" + m[1] + "'"
}

// await repeats a command until it prints a pattern, and returns the last group of that.
func (w *internet) await(host, line, pattern string) string {
	w.t.Helper()
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(time.Second) {
		out, _ := w.machines[host].run("cd /mnt/home; export HOME=/mnt/home; " + line)
		if m := regexp.MustCompile(pattern).FindStringSubmatch(out); m != nil {
			return m[len(m)-1]
		} else if time.Now().After(end) {
			w.t.Fatalf("%s does not print %q:\n%s", line, pattern, out)
		}
	}
}

// visit requests a URL from a server, over a new connection.
func (w *internet) visit(server, url string, header http.Header) (*http.Response, string, error) {
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(addr)
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(addresses[server], port))
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	q, _ := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if header != nil {
		q.Header = header
	}
	r, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: w.ca.Roots}}).RoundTrip(q)
	if err != nil {
		return nil, "", err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	return r, string(body), err
}

// keepVisiting checks a server's responses until stop is called.
func (w *internet) keepVisiting(server string,
	expect func(i int) (query, body string)) (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		i := 0
		for pace := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-pace {
			query, want := expect(i)
			if _, got, err := w.visit(server, "https://shop.example.org/"+query, nil); got != want {
				w.t.Errorf("request %d: got %q and %v, want %q", i, got, err, want)
				return
			}
			i++
		}
		w.t.Logf("%s has answered all of %d requests", server, i)
	})
	stop = func() { cancel(); wg.Wait() }
	w.t.Cleanup(stop)
	return stop
}

func (w *internet) readSerial(server string) string {
	r, _, err := w.visit(server, "https://shop.example.com/", nil)
	check(w.t, err)
	return r.TLS.PeerCertificates[0].SerialNumber.String()
}

// TestGoingLive follows the page, on machines whose nodes do not run as root.
func TestGoingLive(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("setpriv and unshare need root")
	}
	if !cmdtest.Isolate(t) {
		return
	}
	w := newInternet(t, 2*time.Minute, slices.Collect(maps.Keys(addresses))...)
	w.point("one")
	w.follow("One server")
	says(t, w.machines["one"].must("cat /proc/$(cat /mnt/pid)/status"), "Uid:\t4242")
	bearer := http.Header{"Authorization": {"Bearer " + w.token}}
	for _, c := range []struct {
		url    string
		header http.Header
		want   string
	}{
		{"https://shop.example.com/", nil, "200 shop"},
		{"https://shop.example.org/", nil, "200 shop"},
		{"http://shop.example.org/a?b", nil, "308 https://shop.example.org/a?b"},
		{"https://ops.example.com/ui/", nil, "200 <!doctype"}, // although a route matches it
		{"https://ops.example.com/v1/admin/status", nil, "401"},
		{"https://ops.example.com/v1/admin/status", bearer, "200 {"},
		{"https://ops.example.com/metrics", nil, "404"},
		{"https://shop.example.com/v1/admin/status", bearer, "200 shop"},
	} {
		cmdtest.Eventually(t, c.url+" to answer "+c.want, func() bool {
			r, body, err := w.visit("one", c.url, c.header)
			return err == nil &&
				strings.HasPrefix(fmt.Sprint(r.StatusCode, " ",
					cmp.Or(r.Header.Get("Location"), body)), c.want)
		})
	}
	w.follow("A backup")

	const objects = 30
	stop := w.keepVisiting("one", func(i int) (string, string) {
		return fmt.Sprint("?", i%objects), strconv.Itoa(i/objects + 1)
	})
	w.follow("Three servers")
	w.await("laptop", "ringfence status", "tolerates 1")
	w.await("laptop", "ringfence doctor", "nothing is wrong")
	w.await("two", w.cronJob(), `\A\z`)
	stop()
	w.point("one", "two", "three")
	w.follow("CI and colleagues")

	// The server that has made the account and the first orders dies, and the others renew.
	w.machines["one"].must("kill -9 $(cat /mnt/pid); ip link set eth0 down")
	w.point("two", "three")
	stop = w.keepVisiting("two", func(int) (string, string) { return "", "shop" })
	serial := w.readSerial("two")
	w.dead = w.await("laptop", "ringfence status", `(?m)^([0-9a-f]{16}) .*dead`)
	w.await("two", w.cronJob(), w.dead+" .*does not answer")
	w.follow("Replacing a server")
	cmdtest.EventuallyWithin(t, 3*time.Minute, "a renewal", func() bool {
		return w.readSerial("two") != serial && w.readSerial("four") == w.readSerial("two")
	})
	stop()
	w.follow("Upgrading")
	if _, n, err := w.visit("two", "https://shop.example.com/?0", nil); len(n) < 1 || n == "1" {
		t.Errorf("the first object counts %q: %v", n, err)
	}

	shown := w.await("laptop", "ringfence export; ringfence doctor; ringfence status",
		`(?s).*Visits.*`)
	for _, name := range []string{"one", "two", "three", "four"} {
		shown += w.machines[name].must("cat /mnt/log")
	}
	says(t, shown, "action=deploy by=deployer/ci", "action=remove by=admin/")
	for _, secret := range append(w.tokens, "PRIVATE KEY", "RingfenceVault") {
		if strings.Contains(shown, secret) {
			t.Errorf("an export or a log has %s", secret)
		}
	}
}
