package clustertest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// isText reports whether a terminal shows b as it is.
func isText(b string) bool {
	return utf8.ValidString(b) && !strings.ContainsFunc(b, func(r rune) bool {
		return r != '\n' && r != '\t' &&
			(unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r))
	})
}

// TestHostileTextStaysText stores names and values that a terminal, a browser or a JSON decoder
// could take for something else, and has every command and the HTTP port show them.
func TestHostileTextStaysText(t *testing.T) {
	slowtest.Only(t)
	c := sharedCluster.get(t)
	const key = "hostile/\x1b]0;title\x07\r\n\u202e<script>&%s\u2028"
	const object = "Map/" + key
	// The largest value: text of control characters, each of which JSON would write in six bytes.
	big, err := actor.Marshal(strings.Repeat("\x1b", actor.MaxStorageValue-5))
	if err != nil {
		t.Fatal(err)
	}
	bytesOf := func(name, s string) map[string]string {
		return map[string]string{name: base64.StdEncoding.EncodeToString([]byte(s))}
	}
	line, err := json.Marshal(map[string]any{"object": object, "storage": []map[string]any{
		{"key": "big", "value": bytesOf("$raw", string(big))},
		{"key": "k\n\x1b[2J", "value": "v\n\x1b[2J\u202e"},
		{"key": strings.Repeat("\x01", actor.MaxStorageKey), "value": nil},
		{"key": bytesOf("$bytes", "\xff\x00k"), "value": bytesOf("$raw", "\xa2\xff\xfe")},
	}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "export.jsonl")
	store := func(b []byte) {
		t.Helper()
		if err := os.WriteFile(file, b, 0o600); err != nil {
			t.Fatal(err)
		}
		cmdtest.Run(t, "import", file, "--server", c.server()).Want(t, 0)
	}
	store(line)
	for _, args := range [][]string{
		{"export", object}, {"storage", object}, {"storage", object, "--json"},
		{"storage", object, "--prefix", "\xff"}, {"inspect", object}, {"inspect", object, "--json"},
		{"where", object}, {"where", object, "--json"}, {"objects", "Map", "--prefix", "hostile/"},
		{"objects", "Map", "--prefix", "hostile/", "--json"},
		{"call", object, "Get", `["k\n\u001b[2J"]`},
	} {
		o := cmdtest.Run(t, append(args, "--server", c.server())...)
		o.Want(t, 0)
		if len(o.Stdout) == 0 || !isText(o.Stdout) || !isText(o.Stderr) {
			t.Errorf("%q prints %.300q, %q", args, o.Stdout, o.Stderr)
		}
		if args[len(args)-1] == "--json" && !json.Valid([]byte(o.Stdout)) {
			t.Errorf("%q is not JSON: %.300q", args, o.Stdout)
		}
		if len(args) == 2 && args[0] == "storage" && strings.Count(o.Stdout, "\n") != 4 {
			t.Errorf("%d lines for 4 keys", strings.Count(o.Stdout, "\n"))
		}
		if args[0] == "export" {
			store([]byte(o.Stdout)) // which succeeds only if the object has exactly that
		}
	}
	cmdtest.Run(t, "call", object, "No\x1b\n", "--server", c.server()).Want(t, 1)
	for _, args := range [][]string{
		{"sql", "--server", c.server(), object, "SELECT 1"},
		{"tail", "--server", c.server(), "Map", "--since", "1h", "--prefix", "hostile/"},
	} {
		if shows, out := getsThrough(t, args, "<script>"); !shows || !isText(out) {
			t.Errorf("%q prints %.300q", args, out)
		}
	}
	o := cmdtest.Run(t, "__complete", "inspect", "--server", c.server(), "Map/hostile")
	if !isText(o.Stdout) {
		t.Errorf("the completion is %.300q", o.Stdout)
	}
	cmdtest.Run(t, "objects", "Map", "--prefix", "\xff", "--server", c.server()).Want(t, 2, "UTF-8")
	cmdtest.Run(t, "tail", "Map", "--prefix", "\xff", "--server", c.server()).Want(t, 2, "UTF-8")

	var s ops.Status
	cmdtest.Run(t, "status", "--json", "--server", c.server()).Decode(t, &s)
	get := func(question string, query url.Values) (int, []byte) {
		t.Helper()
		r, err := http.Get("http://" + s.Nodes[0].HTTP + "/v1/admin/" + question +
			"?" + query.Encode())
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		if err != nil {
			t.Fatal(err)
		}
		return r.StatusCode, b
	}
	for _, question := range []string{"inspect", "storage"} {
		code, b := get(question, url.Values{"object": {object}, "copy": {"true"}})
		var got struct{ Object string }
		if err := json.Unmarshal(b, &got); code != 200 || err != nil || got.Object != object ||
			bytes.ContainsFunc(b, unicode.IsControl) {
			t.Errorf("%s: %d %.300q (%v)", question, code, b, err)
		}
	}
	code, b := get("objects", url.Values{"class": {"Map"}, "prefix": {"hostile/"}})
	var list ops.Objects
	if err := json.Unmarshal(b, &list); err != nil || len(list.Objects) != 1 ||
		list.Objects[0].Key != key || bytes.ContainsFunc(b, unicode.IsControl) {
		t.Errorf("objects: %d %.300q (%v)", code, b, err)
	}
	if code, b := get("storage", url.Values{"object": {object}, "prefix": {"\xff"}}); code != 400 {
		t.Errorf("a prefix that JSON would change: %d %.300q", code, b)
	}
	// The decoder of JSON would turn both names into that of another object.
	for _, name := range []string{"Map/\xff", `Map/\ud800`} {
		r, err := http.Post("http://"+s.Nodes[0].HTTP+"/v1/admin/delete", "application/json",
			strings.NewReader(`{"object":"`+name+`"}`))
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		if r.StatusCode != 400 {
			t.Errorf("delete of %q: %s", name, r.Status)
		}
	}
	cmdtest.Run(t, "delete", object, "--yes", "--server", c.server()).Want(t, 0)
}
