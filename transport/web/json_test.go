package web

import (
	"strings"
	"testing"
	"unicode/utf16"
)

func TestBodyIsUTF8(t *testing.T) {
	const line = `{"text":"Zoë"}`
	wide := func(s string) (out string) {
		for _, unit := range utf16.Encode([]rune(s)) {
			out += string([]byte{byte(unit >> 8), byte(unit)})
		}
		return out
	}
	url := newPort(t, nil).URL + objectsPath + "Desk/a/Write"
	if a := send(t, "POST", url, "\ufeff"+line); a.body != line {
		t.Errorf("with a byte-order mark: %d %s", a.status, a.body)
	}
	for _, body := range []string{wide("\ufeff" + line + "\r\n"), wide(line)} {
		if p := send(t, "POST", url, body).problem(t); p.Status != 400 ||
			!strings.Contains(p.Detail, "save it as UTF-8") {
			t.Errorf("%q: %d %s", body, p.Status, p.Detail)
		}
	}
}

func TestMistakesInBodyAreNamedWithTheirPlace(t *testing.T) {
	url := newPort(t, nil).URL + objectsPath + "Desk/a/Write"
	for body, want := range map[string][2]string{
		`{"text": "a",}`:            {"character 14", "'}'"},
		"\n\n" + `{"text": NaN}`:    {"line 3, character 10", "'N'"},
		`{"text": "a" /* b */}`:     {"character 14", "'/'"},
		`{"text": "it'`:             {"character 13", "unexpected end"},
		`{'text': 'a'}`:             {"character 2", "object key"},
		`{text: "a"}`:               {"character 2", "object key"},
		`{"text": None}`:            {"character 10", "'N'"},
		`{"text": "a"} {"text": 1}`: {"character 15", "after top-level value"},
		`{“text”: 1}`:               {"character 2", "character '“'"},
		"{\"text\": \"caf\xe9\"}":   {"character 14", "UTF-8"},
		`hello`:                     {"character 1", "'h'"},
		`text=a&tags=b`:             {"character 2", "'e'"},
		`{"tags": ["a", 5]}`:        {"tags[1]", "text in double quotes"},
	} {
		p := send(t, "POST", url, body).problem(t)
		if p.Status != 400 || !strings.Contains(p.Detail, want[0]) ||
			!strings.Contains(p.Detail, want[1]) {
			t.Errorf("%s: %d %s, want %q", body, p.Status, p.Detail, want)
		}
	}
}
