package web

import (
	"strings"
	"testing"
	"unicode/utf16"
)

func TestBodyMeansTheSameInEveryEncoding(t *testing.T) {
	const line = `{"text":"Zoë"}`
	wide := func(s string) (out string) {
		for _, unit := range utf16.Encode([]rune(s)) {
			out += string([]byte{byte(unit >> 8), byte(unit)})
		}
		return out
	}
	url := newPort(t, nil).URL + objectsPath + "Desk/a/Write"
	for _, body := range []string{"\ufeff" + line, wide("\ufeff" + line + "\r\n"), wide(line)} {
		if a := send(t, "POST", url, body); a.body != line {
			t.Errorf("%q: %d %s", body, a.status, a.body)
		}
	}
}

func TestMistakesInBodyAreNamedWithTheirPlace(t *testing.T) {
	url := newPort(t, nil).URL + objectsPath + "Desk/a/Write"
	for body, want := range map[string][2]string{
		`{"text": "a",}`:            {"character 14", "remove the comma"},
		"\n\n" + `{"text": NaN}`:    {"line 3, character 10", "no such number"},
		`{"text": "a" /* b */}`:     {"character 14", "no comments"},
		`{"text": "it'`:             {"character 13", "cut off"},
		`{'text': 'a'}`:             {"character 2", "double quotes"},
		`{text: "a"}`:               {"character 2", "double quotes"},
		`{"text": None}`:            {"character 10", "true, false and null"},
		`{"text": "a"} {"text": 1}`: {"character 15", "after top-level value"},
		`{“text”: 1}`:               {"character '“'", "quotation mark"},
		"{\"text\": \"caf\xe9\"}":   {"character 14", "UTF-8"},
		`hello`:                     {"character 1", "double quotes"},
		`text=a&tags=b`:             {"character 2", "form"},
		`{"tags": ["a", 5]}`:        {"tags[1]", "text in double quotes"},
	} {
		p := send(t, "POST", url, body).problem(t)
		if p.Status != 400 || !strings.Contains(p.Detail, want[0]) ||
			!strings.Contains(p.Detail, want[1]) {
			t.Errorf("%s: %d %s, want %q", body, p.Status, p.Detail, want)
		}
	}
}
