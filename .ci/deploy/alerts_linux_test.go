package deploy

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func promtool(t *testing.T, args ...string) {
	t.Helper()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is missing: .ci/run deploy fetches it")
	}
	if out, err := exec.Command("promtool", args...).CombinedOutput(); err != nil {
		t.Errorf("promtool %q: %v\n%s", args, err, out)
	}
}

// writeJSON writes a file for promtool. JSON is YAML.
func writeJSON(t *testing.T, v any) (name string) {
	t.Helper()
	b, err := json.Marshal(v)
	check(t, err)
	name = filepath.Join(t.TempDir(), "file.yaml")
	check(t, os.WriteFile(name, b, 0o600))
	return name
}

type object = map[string]any

func TestAlertRules(t *testing.T) {
	promtool(t, "check", "rules", "--lint-fatal", files+"alerts.yaml")
	promtool(t, "test", "rules", files+"alerts_test.yaml")
}

// TestDashboardQueries has promtool parse each query, as the expression of a rule.
func TestDashboardQueries(t *testing.T) {
	var d struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	check(t, json.Unmarshal([]byte(read(t, files+"dashboard.json")), &d))
	var rules []object
	for _, p := range d.Panels {
		for _, q := range p.Targets {
			rules = append(rules, object{"record": fmt.Sprint("query", len(rules)),
				"expr": strings.ReplaceAll(q.Expr, "$__rate_interval", "1m")})
		}
	}
	if len(rules) == 0 {
		t.Fatal("the dashboard has no query")
	}
	promtool(t, "check", "rules",
		writeJSON(t, object{"groups": []object{{"name": "d", "rules": rules}}}))
}

// TestAlertsFireForRealNodes harms a cluster, and gives promtool what its nodes then serve.
func TestAlertsFireForRealNodes(t *testing.T) {
	promtool(t, "--version")
	dir, disk := t.TempDir(), mountDisk(t)
	ca := filepath.Join(dir, "ca")
	check(t, exec.Command(program, "cert", "init", "shop", "--ca", ca).Run())
	ports := freeAddrs(t, 10) // --listen, --gossip and --http of each node; --http of a gateway
	start := func(role, name string, args ...string) *exec.Cmd {
		check(t, exec.Command(program, "cert", "issue", role, name, "--ca", ca).Run())
		c := exec.Command(program, append([]string{role, "--tls", filepath.Join(ca, role, name)},
			args...)...)
		c.Stderr = t.Output()
		check(t, c.Start())
		t.Cleanup(func() {
			_ = c.Process.Kill()
			_ = c.Wait()
		})
		return c
	}
	var nodes []*exec.Cmd
	var targets []string
	for i, data := range []string{disk, mountDisk(t), mountDisk(t)} {
		nodes = append(nodes, start("node", fmt.Sprint("n", i),
			"--data", filepath.Join(data, "data"),
			"--listen", ports[3*i], "--gossip", ports[3*i+1], "--http", ports[3*i+2],
			"--join", ports[1]+","+ports[4]+","+ports[7], "--bootstrap-expect", "3",
			"--shards", "8",
			"--timing", "slow"))
		targets = append(targets, ports[3*i+2])
	}
	gateway := ports[9]
	start("gateway", "g", "--server", ports[0], "--web", "127.0.0.1:0", "--http", gateway)
	// fire waits until some targets serve a line. If that lasts, just these alerts must fire.
	fire := func(line string, at []string, alerts ...string) {
		t.Helper()
		for _, target := range at {
			awaitLine(t, target, line)
		}
		checkAlerts(t, append([]string{gateway}, targets...), alerts)
	}
	for _, target := range targets {
		awaitLine(t, target, "ringfence_serving 1")
	}
	awaitLine(t, gateway, "ringfence_gateway_ready 1")
	fire("ringfence_tolerates 1", targets)

	own := filepath.Join(ca, "node", "n1")
	redate(t, ca, own, -30*day, 3*day)
	fire(`ringfence_problems{cause="certificate"} 1`, targets, "CertificateExpiring", "Problem")
	redate(t, ca, own, -day, 90*day)

	var fs syscall.Statfs_t
	check(t, syscall.Statfs(disk, &fs))
	ballast, err := os.Create(filepath.Join(disk, "ballast"))
	check(t, err)
	check(t, syscall.Fallocate(int(ballast.Fd()), 0, 0, int64(fs.Bavail)*fs.Bsize-16<<20))
	check(t, ballast.Close())
	for _, target := range targets {
		awaitLine(t, target, `ringfence_problems{cause="certificate"} 0`)
	}
	fire(`ringfence_problems{cause="disk"} 1`, targets, "DiskFull", "DiskNearlyFull", "Problem")
	check(t, os.Remove(ballast.Name()))

	check(t, nodes[2].Process.Kill())
	for _, target := range targets[:2] {
		awaitLine(t, target, "ringfence_members_silent 1")
		awaitLine(t, target, `ringfence_problems{cause="disk"} 0`)
	}
	fire(`ringfence_problems{cause="no-majority"} 0`, targets[:2], "MemberDown", "ScrapeFails")

	redate(t, ca, filepath.Join(ca, "gateway", "g"), -day, 15*time.Second)
	awaitLine(t, gateway, `ringfence_certificate_expiring{kind="own"} 1`)
	fire("ringfence_gateway_ready 0", []string{gateway}, "MemberDown", "ScrapeFails",
		"GatewayNotReady", "CertificateExpiring", "CertificateAtItsEnd")
}

// mountDisk returns an empty file system. The machine's own may be full enough to fire an alert.
func mountDisk(t *testing.T) string {
	disk := t.TempDir()
	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=400m"); err != nil {
		t.Skipf("a full disk needs a file system of its own, and only root may mount one: %v", err)
	}
	t.Cleanup(func() { check(t, syscall.Unmount(disk, syscall.MNT_DETACH)) })
	return disk
}

func freeAddrs(t *testing.T, n int) (addrs []string) {
	t.Helper()
	for range n {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		defer ln.Close()
		addrs = append(addrs, ln.Addr().String())
	}
	return addrs
}

const day = 24 * time.Hour

// redate signs the certificate in dir again, with dates that are relative to now.
func redate(t *testing.T, ca, dir string, from, until time.Duration) {
	t.Helper()
	signer, err := tls.LoadX509KeyPair(ca+"/ca.crt", ca+"/ca.key")
	check(t, err)
	own, err := tls.LoadX509KeyPair(dir+"/tls.crt", dir+"/tls.key")
	check(t, err)
	c := own.Leaf
	c.NotBefore, c.NotAfter = time.Now().Add(from), time.Now().Add(until)
	der, err := x509.CreateCertificate(rand.Reader, c, signer.Leaf, c.PublicKey, signer.PrivateKey)
	check(t, err)
	check(t, os.WriteFile(dir+"/new",
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		0o600))
	check(t, os.Rename(dir+"/new", dir+"/tls.crt"))
}

// scrape returns "" if the target does not answer.
func scrape(target string) string {
	res, err := http.Get("http://" + target + "/metrics")
	if err != nil {
		return ""
	}
	defer res.Body.Close()
	b, _ := io.ReadAll(res.Body)
	return string(b)
}

func awaitLine(t *testing.T, target, line string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !strings.Contains(scrape(target), "\n"+line+"\n"); {
		if time.Now().After(end) {
			t.Fatalf("%s does not serve %s:\n%s", target, line, scrape(target))
		}
		time.Sleep(100 * time.Millisecond)
	}
}

var sample = regexp.MustCompile(`(?m)^(ringfence_\w+)(?:\{(.*)\})? (\S+)$`)

// checkAlerts scrapes the targets, and has promtool find the alerts that fire if nothing changes
// for ten minutes.
func checkAlerts(t *testing.T, targets, alerts []string) {
	t.Helper()
	var series []object
	for _, target := range targets {
		add := func(name, labels string, v float64) {
			series = append(series, object{"values": strconv.FormatFloat(v, 'f', -1, 64) + "x10",
				"series": fmt.Sprintf(`%s{job="shop",instance=%q,%s}`, name, target, labels)})
		}
		up := 0.0
		for _, m := range sample.FindAllStringSubmatch(scrape(target), -1) {
			v, err := strconv.ParseFloat(m[3], 64)
			check(t, err)
			if strings.HasSuffix(m[1], "_timestamp_seconds") { // promtool's clock starts at 0
				v -= float64(time.Now().Unix())
			}
			add(m[1], m[2], v)
			up = 1
		}
		add("up", "", up)
	}
	want := []object{}
	for _, a := range alerts {
		want = append(want, object{"labels": `{alertname="Ringfence` + a + `"}`, "value": 1})
	}
	rules, err := filepath.Abs(files + "alerts.yaml")
	check(t, err)
	promtool(t, "test", "rules",
		writeJSON(t, object{"rule_files": []string{rules}, "tests": []object{{
			"interval": "1m", "input_series": series,
			"promql_expr_test": []object{{"eval_time": "10m", "exp_samples": want,
				"expr": `group by (alertname) (ALERTS{alertstate="firing"})`}},
		}}}))
}
