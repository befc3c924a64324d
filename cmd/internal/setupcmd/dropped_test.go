package setupcmd

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func TestDroppedValuesAreNamedWithTheFlagsThatKeepThem(t *testing.T) {
	replace := func(old settings, args string) string {
		var said strings.Builder
		s := &setup{app: &shell.App{Err: &said}, old: &old, settings: old}
		s.nodeArgs = strings.Fields(args)
		s.replaceArgs(s.nodeArgs)
		s.warnOfDropped()
		return said.String()
	}

	for _, c := range []struct{ before, given, dropped, keeping string }{
		{"", "--fetch-allow ::1", "public (of --fetch-allow)", "--fetch-allow public,::1"},
		{"--fetch-allow public --fetch-allow ::1", "--zone a --fetch-allow=::1",
			"public (of --fetch-allow)", "--fetch-allow=public,::1 --zone a"},
		{"--fetch-allow public --fetch-allow ::1", "",
			"--fetch-allow public,::1", "--fetch-allow public,::1"},
		{"--web-origin a,b,c --zone a", "--web-origin b",
			"a and c (of --web-origin), --zone a", "--web-origin a,c,b --zone a"},
		{"--ai-model a=b,c=d", "--ai-model a=e", "c=d (of --ai-model)", "--ai-model c=d,a=e"},
		{"--geoip a,b --geoip c", "--geoip c", "a,b (of --geoip)", "--geoip a,b --geoip c"},
		{"--later=false --sooner", "", "--later=false, --sooner", "--later=false --sooner"},
		{"--acme-host *.test", "", "--acme-host '*.test'", "--acme-host '*.test'"},

		{before: "--zone a", given: "--zone b"},
		{before: "--fetch-allow ::1", given: "--fetch-allow ::1"},
		{before: "--fetch-allow public --fetch-allow ::1", given: "--fetch-allow ::1,public"},
		{before: "--fetch-allow public", given: ""},
		{before: "--fetch-allow none", given: "--fetch-allow ::1"},
		{before: "", given: "--fetch-allow none"},
	} {
		old := settings{Flags: map[string]string{"workers": ""}}
		old.replaceArgs(strings.Fields(c.before))
		want := ""
		if c.dropped != "" {
			want = c.dropped + "; to keep them, repeat the command with `-- " + c.keeping + "`\n"
		}

		got := strings.ReplaceAll(replace(old, c.given), `"`, "'") // the quotes of Windows
		if !strings.HasSuffix(got, want) || want == "" && got != "" {
			t.Errorf("from %q to %q: got %q, want %q", c.before, c.given, got, want)
		}
	}
}

func TestSettingsOfTheLastReleaseKeepTheirLimitForARollback(t *testing.T) {
	s := settings{Flags: map[string]string{"workers": "", "fetch-allow": "public"}}
	s.replaceArgs([]string{"--zone", "a"})
	if got := s.findFlag("fetch-allow"); got != "public" {
		t.Errorf("got %q", got)
	}
}
