package shell

import "github.com/ringfence/ringfence/cmd/internal/shell/local"

// Variables describes each environment variable for the reference, in Markdown. A test in package
// cmd fails if a command reads a variable that is missing here.
var Variables = []struct{ Name, Purpose string }{
	{ServerEnv, "the default for `--server`; must not be empty"},
	{TLSEnv, "the default for `--tls`; must not be empty"},
	{LoginEnv, "a [token](tokens.md) for commands, instead of `login`; must not be empty"},
	{TokenEnv, "the node's own admin token, unless `--admin-token-file` is set; must not be empty"},
	{InsecureEnv, "if `1`, acts as [`--insecure`](security.md#without-tls)"},
	{StopDelayEnv, "the default for `--stop-delay`"},
	{EmailPasswordEnv, "the relay's password, unless `--email-password-file` is set"},
	{NameEnv, "the DNS name of a [container](containers.md) started with `--setup`"},
	{"RINGFENCE_FAULT", "set by `bench` for its `--fault-cmd`: the fault to apply"},
	{"RINGFENCE_NODE", "set by `bench` for its `--fault-cmd`: the node's address"},
	{local.ParentEnv,
		"makes child nodes, and the binary under npm's launcher, exit with their parent; do not " +
			"set it"},
	{"CLOUDFLARE_ENV", "the default for `--env`, as in Wrangler"},
	{"NODE_ENV", "the value of `process.env.NODE_ENV` in a bundle, as in Wrangler"},
	{"CLOUDFLARE_HYPERDRIVE_LOCAL_CONNECTION_STRING_<BINDING>",
		"for `dev`, the database behind a [Hyperdrive binding](../workers/sockets.md); the " +
			"prefix `WRANGLER_` works too"},
	{"CLOUDFLARE_INCLUDE_PROCESS_ENV",
		"if `true` and there is no `.dev.vars`, `dev` passes all environment variables as secrets"},
	{"CLOUDFLARE_LOAD_DEV_VARS_FROM_DOT_ENV",
		"if `false`, `dev` takes secrets only from `.dev.vars`"},
	{"DUMP_TOKEN",
		"for [`move`](../workers/moving.md), the secret that protects the dump route in the old " +
			"deployment"},
	{"CLOUDFLARE_API_TOKEN", "for `move`, the token for listing objects through Cloudflare's API"},
	{"CLOUDFLARE_ACCOUNT_ID", "for `move`, the account that owns the objects"},
	{"CLOUDFLARE_API_BASE_URL", "for `move`, the address of Cloudflare's API"},
	{"CI", "if set, `undeploy` does not ask, even on a terminal"},
	{"PATH", "searched by `build.command`, after `node_modules/.bin`"},
	{"ComSpec", "on Windows, the shell that runs `build.command` and `--fault-cmd`"},
	{"SUDO_USER", "the name of the token that `setup` prints"},
	{"JOURNAL_STREAM", "set by systemd; warnings and errors are then logged with their priority"},
	{"NOTIFY_SOCKET", "set by systemd, for the readiness notification"},
	{"GOGC",
		"nodes and gateways default to 400, or to 100 without cgo, as in releases and the " +
			"Dockerfile"},
	{"GOMEMLIMIT",
		"sets the defaults for `--sql-memory` and `--workers-budget`, and [includes " +
			"isolates](sizing.md)"},
	{"TMPDIR",
		"where `up`, `demo`, `bench`, `export`, `import`, `move`, `d1 export`, `runs check`, " +
			"`backup copy` and `backup verify` keep temporary files, and where a node keeps the " +
			"file from `wrangler d1 execute --file`. The default is `/tmp`. If `/tmp` is not " +
			"writable, Linux uses `/var/lib/ringfence`, and a node then falls back to `--data`"},
}
