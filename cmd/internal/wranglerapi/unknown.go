package wranglerapi

import (
	"net/http"
	"regexp"
	"strings"
)

// remedies has the advice for endpoints that are not supported. The first pattern counts that
// matches the start of "METHOD PATH", where PATH follows the account's ID.
var remedies = []struct{ pattern, advice string }{
	{`\w+ d1/database/[^/]+/import`, "use `ringfence d1 execute DB --remote --file FILE`"},
	{`\w+ d1/database/[^/]+/export`, "use `ringfence d1 export DB --remote --output FILE`"},
	{`\w+ d1/database/[^/]+/(time_travel|backup)`, "use `ringfence backup` and `ringfence rewind`"},
	{`DELETE d1/`, "use `ringfence delete RingfenceD1/KEY`"},
	{`POST d1/database$`,
		"a database begins with its first use, so set database_id to a new UUID"},
	{`GET d1/database$`, "`ringfence objects RingfenceD1` lists the databases, and Wrangler needs " +
		"a database_id; " + adviseOnNames},
	{`\w+ d1/`, "use `ringfence d1`"},
	{`POST storage/kv/namespaces$`, "a namespace begins with its first use, so set its id to 32 " +
		"random hexadecimal digits, or use `ringfence deploy`, which needs none"},
	{`GET storage/kv/namespaces$`, "`ringfence objects RingfenceKV` lists the namespaces, and " +
		"`ringfence deploy` takes a binding without an id"},
	{`DELETE storage/kv/namespaces/[^/]+$`, "use `ringfence delete RingfenceKV/KEY`"},
	{`\w+ storage/kv/`, "use `ringfence kv key` or `ringfence kv bulk`, with --remote"},
	{`POST r2/buckets$`, "a bucket begins with its first use, so just set bucket_name"},
	{`GET r2/buckets$`, "`ringfence objects RingfenceR2` lists the buckets, and " +
		"`ringfence deploy` takes a binding without a bucket_name"},
	{`\w+ r2/buckets/[^/]+/objects`,
		"use `ringfence r2 object` or `ringfence r2 bulk`, with --remote"},
	{`POST queues$`, "a queue begins with its first use, so just name it in the Wrangler file"},
	{`\w+ queues`, "use `ringfence queues`, and set consumers in the Wrangler file"},
	{`\w+ workflows`, "use `ringfence runs` for instances, and `ringfence deploy` for workflows"},
	// `wrangler delete` begins with these.
	{`DELETE workers/(services|scripts)/[^/]+$|GET workers/(scripts/[^/]+/references|tails/)`,
		"use `ringfence undeploy NAME` to delete a Worker"},
	{`GET workers/scripts/[^/]+/content|PATCH workers/workers/[^/]+/versions/latest`,
		"secrets belong to no version, so use `wrangler secret`, without `versions`"},
	{`\w+ workers/(subdomain|scripts/[^/]+)/edge-preview`, "use `ringfence dev`"},
	{`\w+ workers/(services|scripts)/[^/]+/environments`,
		"remove legacy_env = false, so that each environment is a Worker"},
}

func refuseUnknown(q *request) (any, error) {
	advice := "it has the endpoints of deploy, versions, deployments, rollback, secret, tail, " +
		"whoami, d1 execute --command and d1 migrations; see `ringfence help` for the rest"
	rest, _ := strings.CutPrefix(q.URL.Path, root+"/accounts/")
	_, rest, _ = strings.Cut(rest, "/")
	for _, r := range remedies {
		// Compiling on use costs the start of a process nothing.
		if regexp.MustCompile("^(" + r.pattern + ")").MatchString(q.Method + " " + rest) {
			advice = r.advice
			break
		}
	}
	// Wrangler takes 404 to mean that a thing does not exist, and then hides the text.
	return nil, refuse(http.StatusBadRequest, codeNoRoute,
		"Ringfence does not support %.20s %.200s; %s", q.Method,
		strings.TrimPrefix(q.URL.Path, root), advice)
}
