package js_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/jstest"
)

func TestHeadersRequestAndResponseAreAsInWorkerd(t *testing.T) {
	t.Parallel()
	b, err := os.ReadFile("testdata/http.txt")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(b)), "\n")[1:]
	code := `const H = h => [...h], bytes = (...a) => new Uint8Array(a), results = []
		const stream = (...all) => new ReadableStream({ start(c) { all.forEach(x => c.enqueue(x)); c.close() } })
		const keys = o => { const all = []; for (const key in o) all.push(key); return all }
		const run = f => f().then(v => "" + JSON.stringify(v), e => e.name + ": " + e.message)`
	for i := 0; i < len(lines); i += 2 {
		code += "\nresults.push(await run(async () => " + lines[i] + "))"
	}
	var got []string
	out := jstest.Eval(t, code+"\nreturn results")
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		t.Fatal(out)
	}
	for i, result := range got {
		if want := strings.TrimSpace(lines[2*i+1]); result != want {
			t.Errorf("%s\n got %s\nwant %s", lines[2*i], result, want)
		}
	}
}
