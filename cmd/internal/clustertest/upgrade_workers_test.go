package clustertest

import (
	"encoding/base64"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/local"
)

const vaultSecret, vaultMark = "sk-live-Zq81x-never-shown", "only-in-the-code"

var vaultProject = map[string]string{
	"wrangler.json": `{"name": "vault", "main": "index.js",
		"durable_objects": {"bindings": [{"name": "BOX", "class_name": "Box"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Box"]}]}`,
	"index.js": `import { DurableObject } from "cloudflare:workers"
		export class Box extends DurableObject {
			mark() { return "` + vaultMark + `" }
			add(n) {
				const { kv } = this.ctx.storage
				kv.put("n", (kv.get("n") ?? 0) + n)
				return kv.get("n")
			}
		}
		export default {}`,
}

// TestUpgradeWithWorkers brings Workers to a cluster of 0.1.0. Its commands and gateways then call
// JavaScript, and get neither code nor secrets, although they know no rule against that.
func TestUpgradeWithWorkers(t *testing.T) {
	runUpgrades(t, beforeRelease(release020), testUpgradeWithWorkers)
}

func testUpgradeWithWorkers(t *testing.T, rev string) {
	older, newer := buildRevision(t, rev), buildProgram(t, checkout(t))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(t.TempDir())
	for name, text := range vaultProject {
		must(os.WriteFile(name, []byte(text), 0o600))
	}
	must(exec.Command(older, "cert", "init", "shop").Run())
	for _, role := range []string{"node", "gateway", "admin", "client", "reader"} {
		must(exec.Command(older, "cert", "issue", role, "x", "--out", role).Run())
	}
	nodes := cmdtest.StartNodesOf(t, older, 3, "--shards", "6", "--timing", "slow", "--tls", "node")
	update := func(n *cmdtest.Node) {
		n.Terminate(t)
		n.Binary, n.Args = newer, append(n.Args, "--workers")
		n.Start(t)
		n.WaitServing(t)
	}
	var shown strings.Builder
	run := func(binary, role, args string) (out string, ok bool) {
		c := exec.Command(binary, append(strings.Fields(args), "--server", nodes[0].Listen, "--tls",
			role)...)
		c.Stdin = strings.NewReader(vaultSecret)
		b, err := c.CombinedOutput()
		shown.Write(b)
		return string(b), err == nil
	}
	expect := func(binary, role, args string, succeeds bool, want string) string {
		t.Helper()
		out, ok := run(binary, role, args)
		if ok != succeeds || !strings.Contains(out, want) {
			t.Errorf("%s: %s: want success %v and %q in\n%s", role, args, succeeds, want, out)
		}
		return out
	}
	update(nodes[0])
	update(nodes[1])
	expect(newer, "admin", "secret put KEY", false, "update")
	expect(newer, "admin", "deploy", false, "update")
	update(nodes[2])
	cmdtest.Eventually(t, "the secret is set", func() bool {
		_, ok := run(newer, "admin", "secret put KEY")
		return ok
	})
	expect(newer, "admin", "deploy", true, "Deployed vault")

	expect(older, "client", "call Box/a add 2", true, "2")
	expect(older, "reader", "storage Box/a", true, "2")
	file := strings.Fields(expect(older, "reader", "objects RingfenceFile", true, "File/"))[0]
	for _, object := range []string{"RingfenceWorkers/table", file} {
		expect(older, "client", "call "+object+" Get", false, "takes no calls")
		expect(older, "reader", "storage "+object, false, "role")
		run(older, "reader", "export "+object)
	}
	expect(older, "reader", "export", true, "Box/a")

	at, err := local.FreeAddrs(1)
	must(err)
	gateway := &cmdtest.Node{Binary: older, Err: cmdtest.NewOutput(), Args: []string{"gateway",
		"--server",
		nodes[0].Listen, "--tls", "gateway", "--web", at[0].Listen, "--web-open"}}
	gateway.Start(t)
	post := func(path string) (status int) {
		r, err := http.Post("http://"+at[0].Listen+"/v1/objects/"+path, "", strings.NewReader("1"))
		if err != nil {
			return 0
		}
		defer r.Body.Close()
		_, _ = io.Copy(&shown, r.Body) // the status decides
		return r.StatusCode
	}
	cmdtest.Eventually(t, "the gateway calls JavaScript",
		func() bool { return post("Box/b/add") == 200 })
	if status := post("RingfenceWorkers/table/Get"); status/100 != 4 {
		t.Errorf("a call of the table has the status %d", status)
	}

	for _, private := range []string{vaultSecret, vaultMark,
		base64.StdEncoding.EncodeToString([]byte(vaultSecret[:24])), `"object":"` + file} {
		if strings.Contains(shown.String(), private) {
			t.Errorf("the output has %s:\n%s", private, &shown)
		}
	}
}
