package assets

import (
	"fmt"
	"testing"
)

func TestSelectRange(t *testing.T) {
	const whole, none, huge = "0 10 200", "0 0 416", "99999999999999999999999"
	for header, want := range map[string]string{
		"bytes=0-1": "0 2 206", "bytes=0-": "0 10 206", "Bytes= 9-9": "9 10 206",
		"bytes=4-99": "4 10 206", "bytes=4-" + huge: "4 10 206", "bytes=-3": "7 10 206",
		"bytes=-99": "0 10 206", "bytes=10-": none, "bytes=" + huge + "-": none, "bytes=-0": none,
		"": whole, "bytes=": whole, "bytes=-": whole, "bytes=5-4": whole, "bytes=0-1,3-4": whole,
		"lines=0-1": whole, "bytes=+1-2": whole, "bytes=--1": whole, "bytes=1x1-200": whole,
	} {
		if got := fmt.Sprint(SelectRange(header, 10)); got != want {
			t.Errorf("%q: got %s, want %s", header, got, want)
		}
	}
	if _, _, status := SelectRange("bytes=0-", 0); status != 200 {
		t.Errorf("an empty file has the status %d", status)
	}
}
