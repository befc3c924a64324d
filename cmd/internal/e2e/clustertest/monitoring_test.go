package clustertest

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestRulesAndDashboardNameWhatExists compares them and monitoring.md with the reference's
// metrics, which TestManualOfOneNode and TestGatewayProbes compare with what processes serve.
func TestRulesAndDashboardNameWhatExists(t *testing.T) {
	var series []string
	for _, table := range pagetest.FindTables(t, page(t, "docs/reference.md"), "metrics") {
		for _, row := range table[1:] {
			name := strings.Trim(row[0], "`")
			if row[1] == "histogram" {
				series = append(series, name+"_bucket", name+"_sum", name+"_count")
			} else {
				series = append(series, name)
			}
		}
	}
	const dir = "ringfence/deploy/"
	rules, tests := page(t, dir+"alerts.yaml"), page(t, dir+"alerts_test.yaml")
	dashboard := page(t, dir+"dashboard.json")
	if !json.Valid([]byte(dashboard)) {
		t.Error("the dashboard is not JSON")
	}
	for _, name := range pagetest.FindAll(`(ringfence_\w+)`, rules+tests+dashboard) {
		if !slices.Contains(series, name) {
			t.Errorf("there is no metric %s", name)
		}
	}
	for _, name := range pagetest.FindAll("`(ringfence_\\w+)`", page(t, "docs/monitoring.md")) {
		if !slices.Contains(series, name) && !slices.Contains(series, name+"_count") {
			t.Errorf("monitoring.md mentions %s, which is no metric", name)
		}
	}
	for _, causes := range pagetest.FindAll(`cause[=!~]+\\?"([^"\\]+)`, rules+tests+dashboard) {
		for cause := range strings.SplitSeq(causes, "|") {
			if !slices.Contains(health.Causes(), cause) {
				t.Errorf("there is no cause %s", cause)
			}
		}
	}
	for _, alert := range pagetest.FindAll(`- alert: (\w+)`, rules) {
		if !strings.Contains(tests, `alertname="`+alert+`"`) {
			t.Errorf("no test makes %s fire", alert)
		}
	}
}

// awaitPage polls a page until it has a status and a text, and returns it.
func awaitPage(t *testing.T, url string, status int, text string) (body string) {
	t.Helper()
	c := http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}} // the certificate names no host
	for end := time.Now().Add(time.Minute); time.Now().Before(end); {
		if res, err := c.Get(url); err == nil {
			b, _ := io.ReadAll(res.Body)
			res.Body.Close()
			if body = string(b); res.StatusCode == status && strings.Contains(body, text) {
				return body
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
	t.Fatalf("%s: want %d and %q, got\n%s", url, status, text, body)
	return ""
}

// TestGatewayProbes starts a gateway before its node, and later kills the node.
func TestGatewayProbes(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	at, err := local.FreeAddrs(2)
	if err != nil {
		t.Fatal(err)
	}
	node, probes, web := at[0], "http://"+at[1].HTTP, at[1].Listen
	startNode(t, []string{"gateway", "--server", node.Listen, "--web", web, "--web-open",
		"--http", at[1].HTTP})
	awaitPage(t, probes+"/healthz", 200, "ok")
	awaitPage(t, probes+"/readyz", 503, "no node of the cluster answers yet")
	awaitPage(t, probes+"/v1/admin/status", 404, "")

	p := cmdtest.Command(t.Context(), "node", "--data", t.TempDir(), "--listen", node.Listen,
		"--gossip", node.Gossip, "--http", "off", "--shards", "2", "--timing", "slow")
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Wait() }) // the end of the test's context has killed it
	awaitPage(t, probes+"/readyz", 200, "ready\n")
	post(t, "http://"+web+"/v1/objects/Counter/a/Increment", "1", "User: ann")
	served := awaitPage(t, probes+"/metrics", 200,
		`ringfence_web_requests_total{kind="call",status="2xx"} 1`)
	for _, name := range pagetest.FindAll("(?m)^\\| `(ringfence_(?:gateway|web)_\\w+)",
		page(t, "docs/reference.md")) {
		if !strings.Contains(served, "# TYPE "+name+" ") {
			t.Errorf("the gateway has no metric %s", name)
		}
	}

	if err := p.Process.Signal(os.Kill); err != nil {
		t.Fatal(err)
	}
	awaitPage(t, probes+"/readyz", 503, "only 0 of 1 nodes")
	awaitPage(t, probes+"/metrics", 200, "ringfence_gateway_ready 0")
}

func TestGatewayProbesOverTLS(t *testing.T) {
	t.Parallel()
	at, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	ca := t.TempDir()
	cmdtest.Run(t, "cert", "init", "shop", "--ca", ca).Want(t, 0)
	cmdtest.Run(t, "cert", "issue", "gateway", "g", "--ca", ca).Want(t, 0)
	startNode(t, []string{"gateway", "--server", at[0].Listen, "--web", "127.0.0.1:0",
		"--tls", ca + "/gateway/g", "--http", at[0].HTTP, "--http-tls", ca + "/gateway/g"})
	awaitPage(t, "http://"+at[0].HTTP+"/healthz", 400, "HTTPS")
	for _, kind := range []string{"own", "authority", "http"} {
		awaitPage(t, "https://"+at[0].HTTP+"/metrics", 200,
			`ringfence_certificate_expiring{kind="`+kind+`"} 0`)
	}
}

func TestGatewayHTTPFlags(t *testing.T) {
	cmdtest.Run(t, "gateway", "--http-tls", t.TempDir()).Want(t, 2, "--http-tls needs --http")
	cmdtest.Run(t, "gateway", "--web", "127.0.0.1:0",
		"--http", "nowhere").Want(t, 1, "--http nowhere")
}

// checkMetrics compares the metrics of reference.md, and their types, with what a node has served.
// TestMetricTypes in node/admin covers those that a plain, healthy node leaves out.
func checkMetrics(t *testing.T, text, served string) {
	t.Helper()
	leftOut := regexp.MustCompile(
		`^ringfence_(gateway|standby|backup|workers|member_messages|work_late)_`)
	var documented []string
	for _, table := range pagetest.FindTables(t, text, "metrics") {
		for _, row := range table[1:] {
			if name := strings.Trim(row[0], "`"); !leftOut.MatchString(name) {
				documented = append(documented, name+" "+row[1])
			}
		}
	}
	pagetest.CompareSets(t, "metric", documented,
		pagetest.FindAll(`(?m)^# TYPE (ringfence_.*)`, served))
}
