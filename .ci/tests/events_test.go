package main

import (
	"io"
	"strings"
	"testing"
)

func TestOnlyFailuresArePrinted(t *testing.T) {
	const events = `not JSON
{"Action":"build-output","Output":"does not compile\n"}
{"Action":"output","Package":"a","Test":"TestGood","Output":"chatter\n"}
{"Action":"output","Package":"a","Test":"TestBad/x","Output":"wrong\n"}
{"Action":"pass","Package":"a","Test":"TestBad/y"}
{"Action":"pass","Package":"a","Test":"TestGood"}
{"Action":"fail","Package":"a","Test":"TestBad"}
{"Action":"output","Package":"a","Test":"TestHangs","Output":"timed out\n"}
{"Action":"fail","Package":"a"}`

	var out, log strings.Builder
	if err := printEvents(&out, &log, strings.NewReader(events), false); err != nil {
		t.Fatal(err)
	}

	if want := "not JSON\ndoes not compile\nwrong\ntimed out\n"; out.String() != want {
		t.Errorf("printed %q, want %q", &out, want)
	}
	if ran, err := readResults(strings.NewReader(log.String())); len(ran) != 2 {
		t.Errorf("the log has the results %v, %v; want TestGood and TestBad", ran, err)
	}
}

func TestStrictRunNeedsAllItsTests(t *testing.T) {
	const passed = `{"Action":"pass","Package":"a","Test":"TestA"}` + "\n"
	for events, ok := range map[string]bool{
		passed: true,
		passed + `{"Action":"skip","Package":"a","Test":"TestB/part"}`: true,
		passed + `{"Action":"skip","Package":"a","Test":"TestB"}`:      false,
		`{"Action":"pass","Package":"a"}`:                              false,
	} {
		err := printEvents(io.Discard, io.Discard, strings.NewReader(events), true)
		if (err == nil) != ok {
			t.Errorf("%s: error %v; passing should be %v", events, err, ok)
		}
	}
}
