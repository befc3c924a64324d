package tracing

import (
	"net/http"
	"reflect"
	"strings"
	"testing"
)

const example = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"

func TestParseFollowsTheStandard(t *testing.T) {
	zeros := strings.Repeat("0", 32)
	for _, c := range []struct{ header, want string }{
		{example, example},
		{" " + example + "\t", example},
		{example[:53] + "02", example[:53] + "00"},
		{"01" + example[2:] + "-more", example},
		{"01" + example[2:] + "more", ""},
		{example + "-more", ""},
		{"ff" + example[2:], ""},
		{example[:54], ""},
		{example[:54] + "x", ""},
		{strings.ToUpper(example), ""},
		{"00-" + zeros + example[35:], ""},
		{example[:36] + zeros[:16] + "-01", ""},
	} {
		if got := Parse(c.header, "").Traceparent(); got != c.want {
			t.Errorf("%q: got %q, want %q", c.header, got, c.want)
		}
	}
}

func TestStateIsBoundedAndFitsAHeader(t *testing.T) {
	long := "b=" + strings.Repeat("x", maxState)
	for state, want := range map[string]string{"a=1," + long: "a=1", long: "", "a=\n": ""} {
		if got := Parse(example, state).State; got != want {
			t.Errorf("%.20q: got %q, want %q", state, got, want)
		}
	}
}

func TestContextSurvivesHeadersAndEncoding(t *testing.T) {
	c := FromHeader(http.Header{"Traceparent": {example}, "Tracestate": {"a=1", "b=2"}})
	got, want := http.Header{}, http.Header{"Traceparent": {example}, "Tracestate": {"a=1,b=2"}}
	Decode(c.Encode()).SetHeader(got)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if c := Decode(c.Encode()[:encodedSize-1]); c != nil {
		t.Errorf("a truncated context reads as %+v", c)
	}
}
