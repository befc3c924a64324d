package wrangler

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

func TestLocalConnectionStringIsOnlyForDev(t *testing.T) {
	enter(t, files{"w.js": "export default {}", ".dev.vars": "A=vars\nD=vars",
		"wrangler.json": `{"name": "w", "main": "w.js", "secrets": {"required": []}, "hyperdrive": [
			{"binding": "A", "id": "1", "localConnectionString": "from-the-file"},
			{"binding": "B", "id": "1", "localConnectionString": "from-the-file"},
			{"binding": "C", "id": "1"}, {"binding": "D", "id": "1"}, {"binding": "E", "id": "1"}]}`})
	t.Setenv(oldHyperdrivePrefix+"B", "old")
	t.Setenv(oldHyperdrivePrefix+"C", "old")
	t.Setenv(binding.HyperdrivePrefix+"C", "new")
	p, u := build(t, Options{})
	if text, _ := json.Marshal(u); strings.Contains(string(text), "from-the-file") {
		t.Errorf("the upload has the string: %s", text)
	}
	secrets, err := p.Secrets()
	same(t, err, nil)
	for name, want := range map[string]string{"A": "from-the-file", "B": "old", "C": "new",
		"D": "vars", "E": ""} {
		same(t, secrets[binding.HyperdrivePrefix+name], want)
	}
}
