//go:build slow

package workerstest

import (
	"regexp"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport/client"
)

func TestRecipeForPreviewsSparesWorkersNamedLikeBranches(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const db = `"d1_databases": [{"binding": "DB", "database_name": "orders"}]`
	save(t, dir, files{"migrations/0001.sql": "CREATE TABLE orders (n);",
		"wrangler.json": `{"name": "shop", "main": "w.js", "workers_dev": true, ` + db + `,
			"env": {"staging": {` + db + `}, "production": {` + db + `}}}`,
		"w.js": `export default { fetch: async (r, env) => new Response([env.KEY,
			await env.DB.prepare("SELECT group_concat(name) n FROM sqlite_master " +
				"WHERE name IN ('orders', 'more')").first("n")].join()) }`})
	c := startSetup(t, dir, "localhost")
	branches := []string{"staging", "production"}
	for _, env := range branches {
		c.run(0, "real", "secret", "put", "KEY", "--env", env)
		c.does("deploy", "--env", env)
	}
	c.does("d1", "migrations", "apply", "DB", "--env", "staging")
	save(t, dir, files{"migrations/0002.sql": "CREATE TABLE more (n);"})

	byBranch := func(part string) string {
		return strings.ReplaceAll(c.recipe(part), "shop-pr-", "shop-")
	}
	token, _, err := c.runScript(byBranch("token"))
	check(t, err)
	ci := *c
	ci.flags = nil
	ci.env = []string{"RINGFENCE_LOGIN=" + token, "RINGFENCE_SERVER=" + c.All[0].Listen}
	fails := func(script, branch, why string) {
		t.Helper()
		out, errs, err := ci.runScript(script, "PR="+branch, "PREVIEW_SECRETS=KEY=fake")
		if err == nil || strings.Contains(out, "://") || !strings.Contains(errs, why) {
			t.Errorf("%s for %s: %v\n%s\n%s", script, branch, err, out, errs)
		}
	}

	withoutSecrets := regexp.MustCompile(`.*secret bulk.*`).ReplaceAllString(byBranch("deploy"), "")
	for _, branch := range branches {
		name := "shop-" + branch
		before := c.does("deployments", "--name", name).out
		fails(byBranch("deploy"), branch, "not a preview")
		fails(withoutSecrets, branch, "does not come from --name")
		fails(byBranch("remove"), branch, "not a preview")
		ci.refuses("d1", "migrations", "apply", "DB", "--name", name, "--remote").says("no preview")
		ci.run(1, "fake", "secret", "put", "KEY", "--name", name, "--preview").says("not a preview")
		ci.refuses("secret", "delete", "KEY", "--name", name, "--preview").says("not a preview")
		ci.refuses("undeploy", name, "--preview").says("not a preview")
		ci.refuses("undeploy", name, "--preview", "--delete-data").says("not a preview")

		if after := c.does("deployments", "--name", name).out; after != before {
			t.Errorf("the deployments were\n%s\nand are\n%s", before, after)
		}
		c.answers(name+".localhost", "/", "real,orders")
	}

	save(t, dir, files{"migrations/0003.sql": "not SQL"})
	fails(byBranch("deploy"), "feature", "0003.sql")
	save(t, dir, files{"w.js": "not JavaScript"})
	fails(byBranch("deploy"), "broken", "w.js")
	for _, branch := range []string{"feature", "broken"} {
		out, errs, err := ci.runScript(byBranch("remove"), "PR="+branch)
		if err != nil || !strings.Contains(out, "the secret KEY") {
			t.Errorf("%s: %v\n%s\n%s", branch, err, out, errs)
		}
	}
}

func TestPreviewFlagContinuesOnlyTheRemovalOfAPreview(t *testing.T) {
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
	for _, name := range []string{"shop", "pr"} {
		remover := &interruptedRemover{Sender: cl}
		if _, _, err := deploy.Remove(t.Context(), remover, name, deploy.Options{}); err == nil {
			t.Fatal("the removal has finished")
		}
	}

	c.refuses("undeploy", "shop", "--preview", "--delete-data", "--yes").says("omit --preview")
	c.does("undeploy", "shop", "--delete-data", "--yes").says("Removed shop")
	c.does("undeploy", "pr", "--preview", "--delete-data", "--yes").says("Removed pr")
	c.does("undeploy", "pr", "--preview", "--delete-data", "--yes").says("is not deployed")
}
