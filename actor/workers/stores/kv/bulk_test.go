package kv

import (
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
)

func readBulk(text io.Reader) (all []Entry, warnings []string, _ error) {
	r := NewBulkReader(text)
	for e, err := range r.ReadEntries() {
		if err != nil {
			return nil, nil, err
		}
		all = append(all, e)
	}
	return all, r.Warnings, nil
}

const bulkSample = `[
	{"key": "é", "value": "a\n", "metadata": { "z": 1, "a": 2 }, "expiration": 2e9},
	{"key": "b", "value": "+/8=\n", "base64": true, "expiration_ttl": 60, "name": 1},
	{"key": "c", "value": "-_8", "base64": true, "metadata": null, "expiration": null, "name": 1}
]`

func TestBulkFileGivesItsEntries(t *testing.T) {
	all, warnings, err := readBulk(strings.NewReader(bulkSample))
	check(t, err)
	expect(t, all, []Entry{
		{Key: "é", Value: []byte("a\n"), Metadata: `{"z":1,"a":2}`, Expiration: 2e9},
		{Key: "b", Value: []byte{251, 255}, TTL: 60}, {Key: "c", Value: []byte{251, 255}}})
	expect(t, warnings, []string{`line 3: the field "name" is ignored`})
}

func TestBadBulkFileNamesItsLine(t *testing.T) {
	start := "[\r\n" + strings.Repeat(itemExample+",\r\n", 30)
	open := start + `{"key": "a", "value": "b",` + "\n"
	for _, c := range [][2]string{
		{"", "line 1: want a JSON array"},
		{"\n" + itemExample + "\n", "line 2: want a JSON array"},
		{"[]\n[]\n", "line 2: text follows"},
		{start + "]\n", "line 32: invalid character ']'"},
		{start + itemExample, "line 32: the file ends"},
		{start + itemExample + "\n" + itemExample + "\n]", "line 33: expected comma"},
		{start + "7\n]", "line 32, item 31: want an object"},
		{start + `{"key": "a"}]`, `line 32, item 31: "value" is missing`},
		{open, "line 33: the file ends"},
		{open + "\n x\n}]", "line 34: invalid character 'x'"},
		{open + "\"x\n\"}]", `line 33: invalid character '\n'`},
		{open + `"value": {}}]`, `line 32, item 31: "value" must be a string`},
		{open + "\"value\": \"\xe9\"}]", "line 32, item 31: the text is not UTF-8"},
		{open + `"base64": true}]`, `line 32, item 31: cannot decode "value"`},
		{open + `"key": ""}]`, "must not be empty"},
		{open + `"expiration": 3600}]`, "Invalid expiration of 3600"},
		{open + `"expiration": 2e12}]`, "Invalid expiration of 2000000000000"},
		{open + `"expiration_ttl": 59}]`, "at least 60"},
	} {
		for _, r := range []io.Reader{strings.NewReader(c[0]),
			iotest.OneByteReader(strings.NewReader(c[0]))} {
			if _, _, err := readBulk(r); err == nil || !strings.Contains(err.Error(), c[1]) {
				t.Errorf("got %v, want %s", err, c[1])
			}
		}
	}
	if _, _, err := readBulk(iotest.ErrReader(io.ErrClosedPipe)); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v, want the reader's error", err)
	}
}

func FuzzBulk(f *testing.F) {
	f.Add(bulkSample)
	f.Fuzz(func(t *testing.T, text string) {
		whole, _, err := readBulk(strings.NewReader(text))
		if err != nil && !strings.HasPrefix(err.Error(), "line ") {
			t.Errorf("the error has no line: %v", err)
		}
		pieces, _, _ := readBulk(iotest.OneByteReader(strings.NewReader(text)))
		if !reflect.DeepEqual(whole, pieces) {
			t.Errorf("got %v at once, but %v in pieces", whole, pieces)
		}
	})
}

func TestEscapesInMetadataDoNotCountTowardItsLimit(t *testing.T) {
	const kept = `"\ud800", "\\u00e9", "\u0022\u005c\u000a"`
	all, _, err := readBulk(strings.NewReader(`[{"key": "a", "value": "", "metadata": ["` +
		strings.Repeat(`\u65E5\ud83d\ude00\u003c\/`, 100) + `", ` + kept + `]}]`))
	check(t, err)
	expect(t, all[0].Metadata,
		`["`+strings.Repeat("日😀</", 100)+`",`+strings.ReplaceAll(kept, " ", "")+`]`)
}

func TestListOfKeysNamesEachKeyOnce(t *testing.T) {
	for text, want := range map[string]string{
		`["a", {"name": "b", "metadata": 1}, {"key": "c", "value": ""}]`: "abc",
		`["a", null]`:                 "aline 1, item 2: want a key",
		`[{"name": 1}]`:               "line 1, item 1: want a key",
		`[{"name": "a", "key": "b"}]`: `line 1, item 1: "name" and "key" differ`,
		`[""]`:                        "line 1, item 1: Key names must not be empty",
		"[\"\xe9\"]":                  "line 1, item 1: the text is not UTF-8",
	} {
		got := ""
		for e, err := range NewBulkReader(strings.NewReader(text)).ReadKeys() {
			got += e.Key
			if err != nil {
				got += err.Error()
			}
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
