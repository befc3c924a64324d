package ops

import (
	"strings"
	"testing"
)

func TestEditedWorkIsChecked(t *testing.T) {
	const at = `"method":"M","at":"2030-01-01T00:00:00Z"`
	schedule := func(s string) string { return `"schedules":[{"name":"s",` + s + `}]` }
	large := `"arg":"` + strings.Repeat("x", 64<<10) + `"`
	for _, c := range [][2]string{
		{schedule(at), ""},
		{schedule(`"method":"M","cron":"0 8 * * *"`), ""},
		{schedule(`"method":"M"`), `either "at" or "cron"`},
		{schedule(`"method":"M","cron":"8 *"`), "cron expression"},
		{schedule(`"method":"M","cron":"0 8 * * *","zone":"Mars"`), "Mars"},
		{schedule(`"at":"2030-01-01T00:00:00Z"`), "cannot name a method"},
		{schedule(`"method":"M","at":"1960-01-01T00:00:00Z"`), "1970"},
		{schedule(at + `,"next":"2031-01-01T00:00:00Z"`), `"next"`},
		{schedule(at + `,"tries":-1`), "tries"},
		{schedule(at + `,"when":1`), "unknown field"},
		{schedule(at + "," + large), "64 KiB"},
		{schedule(at + `},{"name":"s",` + at), "twice"},
		{`"messages":[{"to":"nobody","method":"M"}]`, `"to"`},
		{`"messages":[{"to":"C/k","method":"socket.open"}]`, "cannot name a method"},
		{`"messages":[{"to":"C/k","method":"M",` + large + `}]`, "64 KiB"},
		{`"indexes":[{"index":"i"}]`, `"by"`},
		{`"indexes":[{"index":"i","by":1.5}]`, "cannot be sorted"},
		{`"indexes":[{"index":"","by":1}]`, "cannot name an index"},
		{`"indexes":[{"index":"i","by":1},{"index":"i","by":2}]`, "twice"},
		{`"expiry":"1960-01-01T00:00:00Z"`, "1970"},
		{`"part":true,"expiry":"2030-01-01T00:00:00Z"`, "first line"},
	} {
		e, err := DecodeExported([]byte(`{"object":"C/k",` + c[0] + `}`))
		if err == nil {
			_, err = e.Content()
		}
		if (err == nil) != (c[1] == "") || err != nil && !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%.120s: %v, want %q", c[0], err, c[1])
		}
	}
}
