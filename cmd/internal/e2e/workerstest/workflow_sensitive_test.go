//go:build slow

package workerstest

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestStorageHidesTheResultsOfSensitiveSteps(t *testing.T) {
	t.Parallel()
	const body = `const key = await step.do("key", { sensitive: "output" }, () => "p4ssw0rd")
    await step.do("outer", async () => {
      await step.do("inner", { ...once, sensitive: "output" }, () => ({ key }))
      return "public"
    })
    await step.do("use", () => tell("used").then(() => {}))
    await step.waitForEvent("go", { type: "go" })
    await step.do("again", () => tell(key).then(() => {}))`
	j := startSagas(t, "quickjs", 1, body, func(http.ResponseWriter, *http.Request) {})
	j.post(1, "create", map[string]any{"shop": j.shop})
	j.awaitEffects("/used/", 1)
	run := regexp.MustCompile(`Workflow_job/[^"]+`).FindString(j.does("runs", "job", "--json").out)

	for _, flags := range [][]string{nil, {"--json"}, {"--prefix", "result/"}} {
		shown := j.does(append([]string{"storage", run}, flags...)...).says("public").out
		if strings.Contains(shown, "p4ssw0rd") || strings.Count(shown, "[sensitive]") != 2 {
			t.Errorf("storage %s shows:\n%s", flags, shown)
		}
	}
	wantPostReply(t, "http://"+j.All[0].HTTP+"/v1/admin/storage-plain",
		`{"object":"`+run+`","prefix":"result/000001"}`, 200, "[sensitive]")
	j.does("export", run).says("p4ssw0rd")

	j.stop(j.All[0])
	j.start(j.All[0])
	j.post(1, "send", nil)
	j.awaitEffects("/p4ssw0rd/", 1)
}
