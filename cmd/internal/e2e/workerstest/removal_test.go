//go:build slow

package workerstest

import (
	"context"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// interruptedRemover removes a Worker, and fails before it deletes any data.
type interruptedRemover struct {
	deploy.Sender
	hasSwitched bool
}

func (r *interruptedRemover) Request(ctx context.Context, to, name string,
	body []byte) ([]byte, error) {
	r.hasSwitched = r.hasSwitched || name == "workers.switch"
	if r.hasSwitched && name == "workers.remove" {
		return nil, transport.Refuse(transport.CodeOther, "interrupted")
	}
	return r.Sender.Request(ctx, to, name, body)
}

func TestDeploymentsNamesAnUnfinishedRemoval(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "shop", "main": "w.js"}`,
		"w.js": `export default { fetch: () => new Response("shop") }`})
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy")
	c.does("deploy", "--name", "pr", "--host", "pr.test")

	cl, err := client.Dial(t.Context(), c.Servers(), nil)
	check(t, err)
	defer cl.Close()
	_, _, err = deploy.Remove(t.Context(), &interruptedRemover{Sender: cl}, "pr", deploy.Options{})
	if err == nil {
		t.Fatal("the removal has finished")
	}

	const advice = "undeploy pr --delete-data --yes"
	c.does("deployments").says(advice)
	c.does("deployments", "--json").says(`"removing"`)
	c.refuses("deployments", "--name", "pr").says(advice)

	c.does(strings.Fields(advice)...)
	if out := c.does("deployments").out; strings.Contains(out, "removal") {
		t.Errorf("got %s", out)
	}
	c.does("deploy", "--name", "pr", "--host", "pr.test")
}

func TestRemovalDeletesOnlyStoresThatNoOtherWorkerHasBound(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	project := func(name string) string {
		return `{"name": "` + name + `", "main": "w.js", "routes": ["` + name + `.test/*"],
			"addresses": ["` + name + `@example.com"], "kv_namespaces": [{"binding": "OWN"},
				{"binding": "SHARED", "id": "0123456789abcdef0123456789abcdef"}]}`
	}
	save(t, dir, files{"trial.json": project("trial"), "wrangler.json": project("wiki"),
		"w.js": `export default { email() {}, async fetch(r, { OWN, SHARED }) {
			if (r.url.endsWith("/put"))
				await Promise.all([OWN.put("k", "own"), SHARED.put("k", "shared")])
			return new Response([await OWN.get("k"), await SHARED.get("k")].join())
		} }`})
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy", "--config", "trial.json")
	c.does("deploy")
	c.answers("wiki.test", "/put", "own,shared")

	c.does("undeploy", "wiki").says("mail for wiki@example.com now bounces")
	c.does("undeploy", "trial", "--delete-data").says("trial@example.com, whose mail then bounces")
	c.does("undeploy", "trial", "--delete-data", "--yes").says("abcdef stays")
	c.does("undeploy", "wiki", "--delete-data", "--yes").says("the store RingfenceKV/")
	c.does("undeploy", "wiki", "--delete-data", "--yes").says("Any store that it shared")
	c.does("deploy")
	c.answers("wiki.test", "/", ",shared")

	const shared = "RingfenceKV/0123456789abcdef0123456789abcdef"
	c.does("objects", "RingfenceKV").says("0123456789abcdef0123456789abcdef")
	c.does("delete", shared, "--yes")
	c.answers("wiki.test", "/", ",")
}
