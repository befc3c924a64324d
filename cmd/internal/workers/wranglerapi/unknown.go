package wranglerapi

import (
	"net/http"
	"regexp"
	"strings"
)

// remedies has the advice for endpoints that are not supported. The first pattern counts that
// matches the start of "METHOD PATH", where PATH follows the account's ID.
var remedies = []struct{ pattern, advice string }{
	{`\w+ d1/database/[^/]+/export`, "use `ringfence d1 export DB --remote --output FILE`"},
	{`\w+ d1/database/[^/]+/(time_travel|backup)`, "use `ringfence backup` and `ringfence rewind`"},
	{`DELETE d1/`, "use `ringfence delete RingfenceD1/KEY`"},
	{`\w+ d1/`, "use `ringfence d1`"},
	{`DELETE storage/kv/namespaces/[^/]+$`, "use `ringfence delete RingfenceKV/KEY`"},
	{`\w+ storage/kv/`, "use `ringfence kv key` or `ringfence kv bulk`, with --remote"},
	{`\w+ r2/buckets/[^/]+/objects`,
		"use `ringfence r2 object` or `ringfence r2 bulk`, with --remote"},
	{`\w+ queues`, "use `ringfence queues`, and set consumers in the Wrangler file"},
	{`\w+ workflows`, "use `ringfence runs` for instances, and `ringfence deploy` for workflows"},
	{`GET workers/scripts/[^/]+/content|PATCH workers/workers/[^/]+/versions/latest`,
		"secrets belong to no version, so use `wrangler secret`, without `versions`"},
	{`\w+ workers/(subdomain|scripts/[^/]+)/edge-preview`, "use `ringfence dev`"},
	{`\w+ workers/(services|scripts)/[^/]+/environments`,
		"remove legacy_env = false, so that each environment is a Worker"},
}

func refuseUnknown(q *request) (any, error) {
	advice := "it has the endpoints of deploy, delete, versions, deployments, rollback, secret, " +
		"tail, whoami, d1 execute and d1 migrations, and those that create and list stores; see " +
		"`ringfence help` for the rest"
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
