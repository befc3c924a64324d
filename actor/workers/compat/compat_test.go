package compat

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestFlagsFollowDateOppositeAndParent(t *testing.T) {
	const alarm, timers = "delete_all_deletes_alarm", "enable_nodejs_global_timers"
	const env = "nodejs_compat_populate_process_env"
	for _, c := range []struct {
		date, flags, flag string
		want              bool
	}{
		{"2026-02-23", "", alarm, false},
		{"2026-02-24", "", alarm, true},
		{"2026-02-23", alarm, alarm, true},
		{"2026-02-24", "delete_all_preserves_alarm", alarm, false},
		{"2026-02-10", "", timers, false},
		{"2026-02-09", "nodejs_compat", timers, false},
		{"2026-02-10", "nodejs_compat", timers, true},
		{"2026-08-04", "", timers, true},
		{"2026-08-04", "no_nodejs_compat", timers, false},
		{"2025-01-01", "nodejs_compat", env, false},
		{"2025-01-01", "", env, true},
		{"", "", alarm, true},
		{"", "", env, true},
		{"", "", timers, false},
		{"", "", "enable_request_signal", false},
	} {
		s := Settings{c.date, strings.Fields(c.flags)}
		if got := slices.Contains(s.Enabled(), c.flag); got != c.want {
			t.Errorf("%v: %s is %v", s, c.flag, got)
		}
	}
}

func TestSuggestedFlagsEndTheWarnings(t *testing.T) {
	always := func(string) bool { return true }
	for _, date := range []string{"2021-01-01", "2025-01-01", LatestDate} {
		s := Settings{date, []string{"nodejs_compat"}}
		changes, overrides := s.ListChanges(Settings{}), s.ListOverrides(always)
		if len(changes) == 0 || len(overrides) == 0 {
			t.Fatalf("%s changes %v, and overrides %v", date, changes, overrides)
		}
		s.Flags = append(s.Flags, overrides...)
		for _, c := range changes {
			s.Flags = append(s.Flags, c.Undo)
		}
		for _, name := range s.Flags {
			if err := s.CheckFlag(name); err != nil {
				t.Error(err)
			}
		}
		if c, o := s.ListChanges(Settings{}), s.ListOverrides(always); c != nil || o != nil {
			t.Errorf("%s still changes %v, and overrides %v", date, c, o)
		}
	}
}

func TestTablesAreConsistent(t *testing.T) {
	for _, f := range known {
		if f.opposite == "" && f.name != "r2_list_honor_include" && // workerd has none for these
			f.name != "html_rewriter_treats_esi_include_as_void_tag" {
			t.Errorf("%s has no opposite", f.name)
		}
		if *byName[f.name] != f || max(f.since, f.parentSince) > LatestDate ||
			f.parent != "" && byName[f.parent] == nil {
			t.Errorf("%+v", f)
		}
	}
}

func TestManualListsTheHonouredFlags(t *testing.T) {
	page, err := os.ReadFile("../../../cmd/workers/compatibility.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range honoured {
		row := "| `" + f.name + "` | " + f.since + f.parentSince
		if !strings.Contains(string(page), row) {
			t.Errorf("the manual lacks %s", row)
		}
	}
}
