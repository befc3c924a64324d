package cmd

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// manualURL is the prefix of links to the manual. An installed binary has no checkout to refer to.
const manualURL = "https://" + shell.Module + "/blob/main/"

// manualPages lists the pages that the help links to, each with its commands.
var manualPages = []struct{ page, commands string }{
	{"cmd/workers/tutorial.md", "init"},
	{"actor/docs/tutorial.md", "init"},
	{"cmd/workers/testing.md", "init"},
	{"actor/docs/dev.md", "dev, gen"},
	{"actor/docs/find.md", "find"},
	{"actor/docs/flows.md", "runs check"},
	{"actor/docs/schedules.md", "schedule, schedule run"},
	{"actor/sqlite/README.md", "sql"},
	{"bench/README.md", "bench, demo"},
	{"cmd/README.md", "up, node, gateway, leave, remove"},
	{"cmd/docs/going-live.md", "setup"},
	{"cmd/docs/setup.md", "setup"},
	{"cmd/docs/tokens.md", "login, logout, token, token create, token list, token revoke"},
	{"cmd/docs/mirror.md", "mirror"},
	{"cmd/docs/reference.md", "call"},
	{"cmd/workers/deploy.md", "deploy, rollback, deployments, secret, undeploy"},
	{"cmd/workers/previews.md", "deploy"},
	{"cmd/workers/d1.md", "d1"},
	{"cmd/workers/kv.md", "kv"},
	{"cmd/workers/r2.md", "r2"},
	{"cmd/workers/queues.md", "queues"},
	{"cmd/workers/stores.md", "cache, cache purge"},
	{"cmd/docs/archive.md", "backup copy, backup prune"},
	{"cmd/docs/export.md", "export, import"},
	{"cmd/workers/moving.md", "import, move, move init, move download, move upload, move pause, " +
		"move resume, move check, move finish, move release"},
	{"cmd/docs/backup.md", "backup, backup now, backup list, backup verify, export"},
	{"cmd/docs/encryption.md", "backup keygen"},
	{"cmd/docs/monitoring.md", "status, where, tail, verify, gateway, profile"},
	{"cmd/docs/objects.md", "objects, inspect, storage, delete, drop"},
	{"cmd/docs/restore.md", "restore, resume"},
	{"cmd/docs/standby.md", "restore"},
	{"cmd/docs/rewind.md", "rewind"},
	{"cmd/docs/runs.md", "runs, runs retry, runs resolve, runs wake, runs cancel, runs restart"},
	{"cmd/docs/security.md", "node, cert, cert init, cert issue"},
	{"cmd/docs/https.md", "cert rekey"},
	{"cmd/docs/troubleshooting.md", "doctor, verify"},
}

// synonyms are the names that other tools use for a command. They get a suggestion.
var synonyms = map[string][]string{
	"init":    {"new", "create"},
	"dev":     {"run"},
	"up":      {"start"},
	"node":    {"serve", "server"},
	"deploy":  {"publish"},
	"tail":    {"log", "logs"},
	"profile": {"pprof"},
	"objects": {"ls", "list"},
}

// examples are shown in the help of commands that have none of their own.
var examples = map[string]string{
	"up":      "up --nodes 3 --data ./cluster",
	"dev":     "dev --from 10.0.0.1:7420",
	"node":    "node --data /var/lib/ringfence --listen 10.0.0.1:7420 --join 10.0.0.2:7421",
	"gateway": "gateway --server 10.0.0.1:7420 --web 0.0.0.0:8080",
	"status":  "status --server 10.0.0.1:7420",
	"where":   "where Counter/hello",
	"verify":  "verify --server 10.0.0.1:7420",
	"profile": "profile --server 10.0.0.1:7420 --duration 30s",
	"leave":   "leave --server 10.0.0.1:7420",
	"remove":  "remove a1b2c3d4e5f60718",
	"bench":   "bench spread",
	"demo":    "demo",
	"gen":     "gen",
	"probe":   "probe http://127.0.0.1:7422/readyz",
	"version": "version --json",
}

// addGroup adds commands that the help lists under one heading.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, c := range commands {
		c.GroupID = title
	}
	root.AddCommand(commands...)
}

// addHelp adds examples, synonyms and links to the manual, and lays out the flags.
func addHelp(a *shell.App, root *cobra.Command) {
	wrapFlags(root)
	linkPage(root, "README.md")
	for _, c := range root.Commands() {
		c.SuggestFor = synonyms[c.Name()]
		if e := examples[c.Name()]; c.Example == "" && e != "" {
			c.Example = "  " + a.Name + " " + e
		}
	}
	for _, m := range manualPages {
		for name := range strings.SplitSeq(m.commands, ",") {
			// A program without Workers lacks the commands of the stores.
			if c, rest, err := root.Find(strings.Fields(name)); err == nil && len(rest) == 0 {
				linkPage(c, m.page)
			}
		}
	}
}

func linkPage(c *cobra.Command, page string) {
	if !strings.Contains(c.Long, manualURL) {
		c.Long = cmp.Or(c.Long, c.Short+".") + "\n\nDocumentation:"
	}
	c.Long += "\n  " + manualURL + page
}
