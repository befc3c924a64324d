// Package conform compares Ringfence with `wrangler dev`, which reads the configuration and runs
// workerd, Cloudflare's runtime. It has only tests.
//
// Each directory of testdata/own and testdata/libraries is a Workers project with a file
// transcript.txt. Its lines that are not indented are commands, which one driver sends to either
// program. The indented lines are Wrangler's answers. Ringfence must answer the same.
//
//	go test -tags slow ./cmd/internal/e2e/conform   # our own projects; needs only Go
//	.ci/run workerd                            # the libraries
//	.ci/run transcripts                        # both under Wrangler
//	RECORD=NAME .ci/run workerd                # record the projects that match NAME
//	ENGINE=v8 .ci/run workerd apps             # all on V8, and without Wrangler
//
// To add a project, write its files and the commands, and record it. A variable ORIGIN with the
// value "set by the test" becomes the URL of a server to fetch from. Wrangler only simulates D1,
// KV, R2 and queues: where it contradicts Cloudflare's manual, follow the manual and mark the line.
//
// These lines apply to the whole project:
//
//	dates DATE…      also run under these compatibility dates; "under DATE" has the other answers
//	dev FLAG…        flags of both `dev` commands, such as --env, or --config for each Worker
//	engine v8        run it only with -conform.engine v8
//
// The commands are these. The parts of a request are separated by " | ".
//
//	METHOD PATH | Name: value | BODY   a request; a body or message in quotes is a Go string
//	poll PATH                          GET, until the status is 200
//	stream NAME PATH | Name: value     GET, and keep the body open
//	open NAME PATH | Name: value       open a WebSocket
//	send NAME TEXT, sendhex NAME HEX   send a message
//	recv NAME [COUNT]                  wait for messages, a close, or lines of a stream
//	await NAME REGEXP                  skip messages until one matches
//	close NAME CODE REASON             close a WebSocket
//	keep NAME REGEXP                   set ${NAME} to the first group in the last answer
//	mask REGEXP                        from now on, write * for the first group or the match
//	cron EXPRESSION                    fire a cron trigger; the answer is the status
//	run ARG…                           run a command such as `d1 execute`; "ok" or "failed"
//	output ARG…                        the same, with its standard output
//	differs CASE | REASON              the next answer's line "CASE: …" must differ; * is all of it
//	differs@DATE CASE | REASON         the same, under one of the further dates
//	differs@ENGINE CASE | REASON       the same, on quickjs or v8; also differs@DATE@ENGINE
//
// # Apps
//
// Each directory of testdata/apps with a transcript is a small app on a library or framework. Its
// drive.mjs uses the library's own client, and prints the transcript. The file failing.txt lists
// the apps that still lack a feature, and TestManualListsResultsOfPackages holds the manual's table
// to both. The directories without a transcript serve the tests of recipes_test.go.
//
// An app with a package.json of its own has the versions and the date of Cloudflare's template, and
// no other package.
//
// TestUploadedApps deploys each app with `wrangler deploy`. failing-uploads.txt lists those that
// are refused, or answer otherwise.
//
// Four apps also have a disturb.mjs. They share three nodes and a gateway, and are in the middle
// of their work during a deployment, a new secret, and SIGTERM and SIGKILL for their owner.
//
//	.ci/run apps               # all apps, three uploads, a deployment and a kill
//	SIZE=long .ci/run apps     # also under Wrangler, all uploads, and each disturbance once
//	APPS=NAME .ci/run apps     # only the apps that match NAME
//	RECORD=NAME .ci/run apps   # the same, and record them
//	ROUNDS=10 .ci/run apps     # only the disturbances, ten times each
//
// Not for applications.
package conform
