package codec

import (
	"encoding/json"
	"strings"
	"testing"
)

const (
	png       = "\x89PNG\xff"
	pngBase64 = `"iVBOR/8="`
)

type rawText string

func (r rawText) MarshalText() ([]byte, error) { return []byte(r), nil }

type attachment struct {
	Name  string `json:"name,omitempty"`
	Body  any    `json:"body,omitempty"`
	Cache string `json:"-"`
}

func TestBytesInAnyAreBase64InJSON(t *testing.T) {
	kept := &attachment{Name: "\ufffd", Body: []any{map[string]any{"a": png}}, Cache: png}
	for want, v := range map[string]any{
		`{"a":` + pngBase64 + `,"b":"ü"}`:                            map[string]any{"a": png, "b": "ü"},
		"{\"name\":\"\ufffd\",\"body\":[{\"a\":" + pngBase64 + "}]}": kept,
		`[{"body":` + pngBase64 + `}]`:                               [1]struct{ attachment }{{attachment{Body: png}}},
		`["\\ufffd","\ufffd"]`:                                       []any{`\ufffd`, json.RawMessage(`"\ufffd"`)},
	} {
		if got, err := MarshalJSON(v); err != nil || string(got) != want {
			t.Errorf("%s, %v, want %s", got, err, want)
		}
	}
	if got := kept.Body.([]any)[0].(map[string]any)["a"]; got != png {
		t.Errorf("the object's own value has become %#v", got)
	}

	if got, err := MarshalJSON(struct{ *attachment }{kept}); !strings.Contains(string(got),
		pngBase64) {
		t.Errorf("behind an embedded pointer: %s, %v", got, err)
	}

	stored, err := Marshal(map[string]any{"a": []byte(png)})
	var raw json.RawMessage
	if err == nil {
		err = Unmarshal(stored, &raw)
	}
	if err != nil || string(raw) != `{"a":`+pngBase64+`}` {
		t.Errorf("in a RawMessage: %s, %v", raw, err)
	}
}

func TestTextThatIsNotUTF8IsNamed(t *testing.T) {
	for want, v := range map[string]any{
		"[1].name: ": []attachment{{Body: png}, {Name: png}},
		"a[0]: ":     map[string]any{"a": []string{png}},
		"body: ":     attachment{Body: map[string]int{png: 1}},
		"raw: ":      map[string]any{"raw": json.RawMessage("\"\xff\"")},
		"own: ":      map[string]rawText{"own": png},
		"key: ":      map[string]any{"key": map[*rawText]int{new(rawText(png)): 1}},
	} {
		got, err := MarshalJSON(v)
		if err == nil || !strings.HasPrefix(err.Error(), want) ||
			!strings.Contains(err.Error(), "UTF-8") {
			t.Errorf("%s, %v, want an error at %s", got, err, want)
		}
	}
}
