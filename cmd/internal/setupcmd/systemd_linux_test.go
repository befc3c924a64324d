//go:build slow

package setupcmd_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/acmetest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// The step systemd of .ci/run sets these. Flags would not reach the run in its own namespace.
var (
	debianRoot = os.Getenv("RINGFENCE_TEST_DEBIAN")   // from debootstrap
	programs   = os.Getenv("RINGFENCE_TEST_PROGRAMS") // a directory with new, old and old.service
)

// secondDay is an internet whose servers run systemd.
type secondDay struct {
	*internet
	servers map[string]*container
	nas     string
}

func newSecondDay(t *testing.T) *secondDay {
	w := &secondDay{internet: newInternet(t, 0, "laptop"), servers: map[string]*container{},
		nas: t.TempDir()}
	check(t, os.Chmod(w.nas, 0o755))
	check(t, os.Mkdir(filepath.Join(w.nas, "export"), 0o755))
	check(t, os.WriteFile(filepath.Join(w.nas, "up"), nil, 0o644))
	for _, name := range []string{"new", "old", "old.service"} {
		rig.Host{}.Shell(t, "cp "+filepath.Join(programs, name)+" "+w.nas)
	}
	return w
}

// addServer boots a server that has one of the programs installed, and the new one at hand.
func (w *secondDay) addServer(name, program string) *container {
	trusted, err := os.ReadFile(w.ca.TrustFile)
	check(w.t, err)
	c := newContainer(w.t, name, debianRoot, w.nas,
		map[string]string{"etc/ssl/certs/ca-certificates.crt": string(trusted)})
	w.lan.Connect(c.net, addresses[name])
	c.must("install /nas/" + program + " /usr/local/bin/ringfence; ln -s /nas/new /mnt/home/ringfence")
	w.servers[name], w.machines[name] = c, c.machine
	return c
}

// move reboots a server, which then has another address.
func (w *secondDay) move(name, ip string) {
	c := w.servers[name]
	c.shutDown()
	addresses[name] = ip
	c.net.Shell(w.t, "ip addr flush dev eth0", "ip addr add "+ip+"/24 dev eth0")
	c.boot()
}

func (w *secondDay) lose(name string) {
	w.servers[name].cutPower()
	w.servers[name].net.Shell(w.t, "ip link set eth0 down")
	delete(w.machines, name)
}

func (w *secondDay) do(host, line string) string {
	w.t.Helper()
	return w.machines[host].must("cd /mnt/home; export HOME=/mnt/home; " + line)
}

// awaitSite returns how long it has taken until a URL answers.
func (w *secondDay) awaitSite(server, url, want string) time.Duration {
	w.t.Helper()
	began := time.Now()
	cmdtest.EventuallyWithin(w.t, 2*time.Minute, url+" to answer "+want, func() bool {
		r, body, err := w.visit(server, url, nil)
		return err == nil && r.StatusCode == http.StatusOK && strings.Contains(body, want)
	})
	return time.Since(began).Round(100 * time.Millisecond)
}

func isolateWithSystemd(t *testing.T) bool {
	slowtest.Step(t, "systemd")
	if debianRoot == "" {
		t.Skip("it needs a Debian: .ci/run systemd")
	}
	return cmdtest.Isolate(t)
}

func TestUpgradeAndRemovalUnderSystemd(t *testing.T) {
	if !isolateWithSystemd(t) {
		return
	}
	w := newSecondDay(t)
	two := w.addServer("two", "old")
	w.point("two")
	out := w.do("two", "ringfence setup ops.example.com --shards 4 --timing slow --backup "+
		"/mnt/backup/shop --acme "+w.ca.URL+" -- --fetch-allow 10.0.5.0/24")
	w.do("laptop", "ringfence login "+tokenText.FindString(out)+"; ringfence deploy")
	w.awaitSite("two", "https://shop.example.com/?a", "1")

	w.follow("Upgrading")
	says(t, two.must("cat /etc/systemd/system/ringfence.service"), "--fetch-allow 10.0.5.0/24")
	says(t, w.do("two", "ringfence setup ops.example.com"), "nothing changes")
	w.awaitSite("two", "https://shop.example.com/?a", "2")

	// A new program file alone makes setup restart the node.
	says(t, w.do("two", "install ringfence /usr/local/bin; ringfence setup ops.example.com"),
		"so it restarts")
	w.awaitSite("two", "https://shop.example.com/?a", "3")

	serial := w.readSerial("two")
	says(t, w.do("two", "ringfence cert rekey"), "shop.example.com has a new key", "ops.example.com")
	if w.readSerial("two") == serial {
		t.Error("the old certificate is still served")
	}

	w.do("two", "ringfence setup --remove; ! systemctl is-active ringfence")
	w.do("two", "ringfence setup ops.example.com; systemctl is-enabled ringfence")
	w.awaitSite("two", "https://shop.example.com/?a", "4")
	w.follow("Uninstalling")
	if left := two.must("find /etc /var/lib -path '*ringfence*' ! -type d; " +
		"! pidof ringfence"); left != "/etc/ringfence/backup.key\n" {
		t.Errorf("the removal has left:\n%s", left)
	}
}

// readCommands returns a marked part of the page Containers, for a cluster of one host.
func readCommands(t *testing.T, part string) string {
	text := pagetest.FindPart(t, pagetest.Read(t, "../../docs/containers.md"), part)
	return regexp.MustCompile(`echo JOIN=\S+`).ReplaceAllLiteralString(text,
		`printf '%s\n' JOIN=127.0.0.1:7421 EXPECT=1 FLAGS=--timing=slow`)
}

func TestSuppliedUnitUpgradesAndTurnsTLSOn(t *testing.T) {
	if !isolateWithSystemd(t) {
		return
	}
	w := newSecondDay(t)
	w.addServer("one", "old")
	rig.Host{}.Shell(t, "cp ../../ringfence/deploy/ringfence.service "+w.nas)
	const call = "ringfence call Counter/a Increment 100"
	unit := readCommands(t, "unit")

	// The last release's unit has no TLS.
	w.do("one", readCommands(t, "keys")+"cp /nas/old.service ringfence.service")
	w.do("one", regexp.MustCompile(`.*/tls.*`).ReplaceAllString(unit, "mkdir -p /etc/ringfence"))
	says(t, w.do("one", call), "100")

	w.do("one", "install ringfence /usr/local/bin; systemctl restart --no-block ringfence")
	w.await("one", "journalctl -u ringfence", "RINGFENCE_INSECURE=1")
	w.do("one", "echo RINGFENCE_INSECURE=1 >> /etc/default/ringfence; systemctl restart ringfence")
	says(t, w.do("one", call), "200")

	w.do("one", "systemctl stop ringfence; cp /nas/ringfence.service .")
	w.do("one", strings.Replace(unit, "useradd", "# useradd", 1))
	says(t, w.do("one", call+" --tls /etc/ringfence/tls"), "300")
	says(t, w.do("one", "! "+call), "--tls")
}

var workerURL = regexp.MustCompile(`Its URL is (\S+)`)

func TestSecondDayUnderSystemd(t *testing.T) {
	if !isolateWithSystemd(t) {
		return
	}
	w := newSecondDay(t)
	one := w.addServer("one", "new")
	w.point("one")
	w.follow("One server")
	w.awaitSite("one", "https://shop.example.com/?a", "1")

	for _, name := range []string{"first", "second"} {
		out := w.do("laptop", fmt.Sprintf("ringfence init %s; cd %[1]s; ringfence deploy", name))
		url := workerURL.FindStringSubmatch(out)
		if url == nil {
			t.Fatalf("deploy prints no URL:\n%s", out)
		}
		t.Logf("%s answers after %v", url[1], w.awaitSite("one", url[1], ""))
	}
	w.follow("A backup")

	w.moveDNSLate()
	w.restartWithStreams()

	// The server comes back at another address, and its file server does not.
	check(t, os.Remove(filepath.Join(w.nas, "up")))
	w.move("one", "198.51.100.21")
	w.point("one")
	w.awaitSite("one", "https://shop.example.com/?a", "2")
	w.await("laptop", "ringfence status", "198.51.100.21:7420")
	w.await("laptop", "ringfence doctor", "/mnt/backup/shop")
	refused, _ := one.run("ringfence setup ops.example.com --backup /mnt/backup/other")
	says(t, refused, "/mnt/backup is not mounted")
	says(t, one.must("journalctl -u ringfence -p warning -b"), "another address")
	check(t, os.WriteFile(filepath.Join(w.nas, "up"), nil, 0o644))
	one.must("systemctl start mnt-backup.mount")
	w.await("laptop", "ringfence backup now && ringfence doctor", "nothing is wrong")

	w.addServer("two", "new")
	w.addServer("three", "new")
	w.point("one")
	w.follow("Three servers")
	w.await("laptop", "ringfence status", "tolerates 1")
	w.await("laptop", "ringfence doctor", "nothing is wrong")
	out, _ := w.machines["two"].run("ringfence setup --remove")
	says(t, out, "counts on this one")

	// A member comes back at another address.
	w.move("three", "198.51.100.23")
	w.await("laptop", "ringfence status", "198.51.100.23:7420")
	w.await("laptop", "ringfence doctor", "nothing is wrong")

	// The first address of the name is that of a dead server.
	key := one.must("cat /etc/ringfence/backup.key")
	w.lose("one")
	w.point("one", "two", "three")
	w.await("laptop", "ringfence status", "dead")
	w.do("laptop", "ringfence deploy; ringfence token create ann --role admin")
	w.awaitSite("two", "https://shop.example.com/?a", "3")
	w.await("laptop", "ringfence backup now && echo taken", "taken")

	w.lose("two")
	w.lose("three")
	w.restore(key)
	w.awaitSite("four", "https://shop.example.com/?a", "4")
	w.awaitSite("four", "https://second.ops.example.com", "")
}

// moveDNSLate deploys a site ten times while its name leads to another host.
func (w *secondDay) moveDNSLate() {
	const name = "late.example.net"
	w.ca.Point(name, addresses["laptop"])
	w.do("one", "echo "+addresses["laptop"]+" "+name+" >> /etc/hosts")
	orders := w.ca.Count(acmetest.NewOrder)
	for i := range 10 {
		w.do("laptop", fmt.Sprintf(`mkdir -p late; cd late; cat > index.js <<'END'
			export default { fetch: r => !r.url.endsWith("/events") ? new Response("late %d") :
				new Response(new ReadableStream({ async pull(c) {
					c.enqueue(new TextEncoder().encode("data: 1\n\n")); await scheduler.wait(500) } }),
				{ headers: { "content-type": "text/event-stream" } }) }
END
			echo '{"name": "late", "main": "index.js", "routes": ["%s/*"]}' > wrangler.json
			ringfence deploy`, i, name))
		w.await("laptop", "ringfence doctor", name+": the CA does not reach")
	}
	if n := w.ca.Count(acmetest.NewOrder) - orders; n > 2 { // one for each kind of challenge
		w.t.Errorf("ten deployments have caused %d orders", n)
	}

	// Nobody visits, so only a probe can notice the move.
	began, issued := time.Now(), w.ca.Count(acmetest.Finalize)
	w.ca.Point(name, addresses["one"])
	w.do("one", "sed -i 's/.* late/"+addresses["one"]+" late/' /etc/hosts")
	cmdtest.EventuallyWithin(w.t, 2*time.Minute, "a certificate", func() bool {
		return w.ca.Count(acmetest.Finalize) > issued
	})
	w.awaitSite("one", "https://"+name, "late 9")
	w.t.Logf("the certificate has come %v after DNS moved", time.Since(began).Round(time.Second))
}

// restartWithStreams restarts the only server while 100 event streams are open.
func (w *secondDay) restartWithStreams() {
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: w.ca.Roots},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, addresses["one"]+":443")
		}}
	for range 100 {
		r, err := (&http.Client{Transport: transport}).Get("https://late.example.net/events")
		check(w.t, err)
		defer r.Body.Close()
	}

	began := time.Now()
	w.do("one", "systemctl restart ringfence")
	w.awaitSite("one", "https://late.example.net", "late 9")
	w.t.Logf("with 100 streams, the site answers %v after the restart began",
		time.Since(began).Round(100*time.Millisecond))
	log := w.do("one", "journalctl -u ringfence")
	if strings.Contains(log, "Failed with result") || strings.Contains(log, "cut responses off") {
		w.t.Errorf("the streams have held the stop:\n%s", log)
	}
}

// restore follows the commands of "After a loss" on a new server.
func (w *secondDay) restore(key string) {
	w.addServer("four", "new")
	w.point("four")
	w.do("four", "cat > saved.key <<'END'\n"+key+"END")

	_, section, _ := strings.Cut(pagetest.Read(w.t, "../../docs/setup.md"), "\n## After a loss\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var out string
	for _, line := range regexp.MustCompile(`(?m)^    (sudo .*)`).FindAllStringSubmatch(section, -1) {
		command := strings.ReplaceAll(line[1], "URL", "/mnt/backup/shop")
		if strings.Contains(command, "setup ops") {
			command += " --acme " + w.ca.URL
		} else if strings.Contains(command, " restore ") { // there is no terminal
			command += " --yes"
		}
		out = w.do("four", command)
	}
	w.do("laptop", "ringfence login "+tokenText.FindString(out)+"; ringfence deploy")
}
