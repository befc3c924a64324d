package backup

import (
	"testing"
	"time"
)

func TestTimesAsPeopleTypeThem(t *testing.T) {
	want := time.Date(2026, 3, 1, 14, 30, 0, 0, time.UTC)
	now := want.Add(7 * 24 * time.Hour)
	for _, s := range []string{"2026-03-01T14:30Z", "2026-03-01 14:30:00 UTC", "@1772375400",
		"2026-03-01 14:30:00.000+00", "2026-03-01T15:30:00+0100", "20260301T143000.000Z",
		"2026-03-01 15:30:00 +0100 CET m=+0.01", "2026-03-01T20:00:00,000+05:30",
		"2026/03/01 9:30 -05", "\ufeff2026-03-01\u00a014:30 gmt\r\n", "@1772375400.0",
		"Sun Mar  1 14:30:00 UTC 2026", "Sun, 01 Mar 2026 15:30:00 +0100",
		"Sun, 01 Mar 2026 14:30:00 GMT", "1w", "7 Days Ago", "6d24h", "-168H", "10080 Min",
		"6 days, 23 hours and 60 minutes ago"} {
		if w, err := ParseWhen(s, now); err != nil || !w.time.Equal(want) {
			t.Errorf("%q is %v, %v", s, w.time, err)
		}
	}
	for why, all := range map[string][]string{
		"ambiguous": {"1M", "1 M ago", "1h30M", "2 months ago"},
		"never set": {"0001-01-01T00:00:00Z", "1970-01-01T00:00:00Z", "@0"},
		"with its zone": {"2026-03-01 14:30", "2026-03-01 14:30 CST", "01/03/2026 14:30Z", "30",
			"Sun Mar  1 14:30:00 CET 2026", "2026-02-30T14:30Z", "@1772375400000", "1,5h", "ago",
			"-", "15000w15000w", "2026-03-01 14:30 UTC+01"},
	} {
		for _, s := range all {
			_, err := ParseWhen(s, now)
			wantText(t, err, why)
		}
	}
}
