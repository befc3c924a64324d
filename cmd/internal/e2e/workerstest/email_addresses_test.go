//go:build slow

package workerstest

import (
	"strings"
	"testing"
)

func TestOnlyProductionTakesTheEmailAddressesOfAFile(t *testing.T) {
	t.Parallel()
	dir := saveSignIn(t, t.TempDir(), `"addresses": ["help@a.test", "*@b.test"],`)
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy", "--env", "staging").says("does not inherit").lacks("help@a.test")
	c.does("deploy", "--name", "pr-1", "--host", "pr.test").lacks("help@a.test|relay")
	c.does("deploy").says("--lmtp", `Email addresses: \*@b.test, help@a.test`)

	start(t, "", "gateway", "--workers", "--web", "127.0.0.1:0", "--server", c.Servers()[0],
		"--lmtp", "127.0.0.1:0", "--email-domains", "a.test")
	c.awaitOutput(true, "no mail arrives for *@b.test;", "deploy")

	take := []string{"deploy", "--env", "staging", "--email-address", "help@a.test"}
	c.refuses(take...).says("the Worker desk has the email address")
	c.does("deploy", "--email-address", "none").says("no longer gets")
	c.does(take...).lacks("--lmtp|no mail arrives")
	c.does("deploy").says("the Worker desk-staging has the email address")
	c.does("deployments", "--name", "desk-staging").says("Email addresses: help@a.test")

	c.does("deploy", "--take-email-from", "desk-staging").
		says("desk-staging no longer gets", `Email addresses: \*@b.test, help@a.test`)
	c.refuses("deploy", "--env", "staging", "--take-email-from", "desk").says("--email-address")
	c.does(append(take, "--take-email-from", "desk")...).says("Email addresses: help@a.test")
}

func TestWranglerSetsEmailAddresses(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		if major == "3" { // it does not know the key
			return
		}

		dir := saveSignIn(t, t.TempDir(), `"addresses": ["Help@a.test", "*@b.test"],`)
		deploy := func(c *cluster, warning string) *wranglerCLI {
			w := c.openWrangler(t, major, c.createToken("ci", "--role", "deployer",
				"--worker", "desk", "--worker", "desk-staging"))
			for range 2 { // Wrangler uploads a new Worker in another way
				w.does("deploy", "--env", "staging").says("staging does not inherit")
				c.does("deployments", "--name", "desk-staging").lacks("Email addresses")
			}
			w.does("deploy").says(warning)
			c.does("deployments").says(`Email addresses: \*@b.test, help@a.test`)
			return w
		}
		deploy(startAPI(t, dir, 1), "Warning: .*--lmtp")

		c := startAPI(t, dir, 1, "--lmtp", "127.0.0.1:0", "--email-domains", "a.test")
		w := deploy(c, `no mail arrives for \*@b.test`)
		saveSignIn(t, dir, `"addresses": ["new@a.test"],`)
		w.does("deploy", "--env", "staging").says("staging does not inherit")
		c.does("undeploy", "desk-staging")
		c.does("deploy", "--env", "staging")
		w.refuses("triggers", "deploy", "--env", "staging").says("its first email address")
		w.refuses("deploy").says(`help@a.test \(removed from config`, "need confirmation")

		// On a terminal, Wrangler would now send these.
		c.askAPI(w.token, "PUT", "/zones/desk/b.test/email/routing/rules/catch_all", "{}")
		c.askAPI(w.token, "DELETE", "/zones/desk/a.test/email/routing/rules/68656c7040612e74657374", "")
		c.does("deployments").lacks("Email addresses")

		c.does("deploy", "--env", "staging", "--email-address", "new@a.test")
		w.does("deploy", "--env", "staging").says("up to date")
		w.refuses("deploy").says("the Worker desk-staging has the email address")
	})
}

func TestOnlyProductionIsPlannedTheAddressesThatWranglerSends(t *testing.T) {
	t.Parallel()
	c := startAPI(t, saveSignIn(t, t.TempDir(), ""), 1)
	c.does("deploy", "--email-address", "own@a.test")
	token := c.createToken("ci", "--role", "deployer", "--worker", "desk")

	for _, step := range []struct {
		tags     string
		inherits bool
	}{
		{`["cf:service=shop", "cf:environment=qa"]`, false},
		{`null`, false},
		{`[]`, true},
		{`["cf:service=shop", "cf:environment=production"]`, true},
		{`["cf:service=desk", "cf:environment=live"]`, true},
	} {
		c.askAPI(token, "PATCH", "workers/scripts/desk/script-settings", `{"tags":`+step.tags+`}`)
		status, plan := c.askAPI(token, "POST", "email/routing/rules/plan",
			`{"owner_worker_tag": "desk", "catch_all_rules": [{"target": "*@a.test"}]}`)
		if status != 200 || strings.Contains(plan, "@a.test") != step.inherits {
			t.Errorf("after the tags %s: got %d %s", step.tags, status, plan)
		}
	}
}

func TestTheErrorOfAnEmailHandlerIsKept(t *testing.T) {
	c, lmtp := startArchive(t)
	wantLMTP(t, lmtp, "archive+throw", shortLetter, 451)
	c.awaitOutput(true, "the archive is broken", "tail", "--since", "1d", "--no-follow")
	c.pastErrors().says("email", `archive\+throw@example.com`)
}

func TestAPreviewSaysThatItSendsRealEmail(t *testing.T) {
	c, _ := startArchive(t)
	c.does("deploy", "--allow-missing").lacks("shares the relay")
	c.does("deploy", "--allow-missing", "--name", "pr-1", "--host", "pr.test").
		says("pr-1 shares the relay")
}
