package backup

import (
	"strings"
	"testing"
)

func TestKeyIsUsedOnceAllMembersHaveIt(t *testing.T) {
	for _, x := range []struct {
		members, current string // a letter is a key
		begun            bool
		want             string
	}{
		{",,", "", false, ""},
		{"a,a,a", "", false, "a"},
		{"a,a,", "", false, "wait"},
		{",a,", "", false, "wait"},
		{"a,b", "", false, "wait"},
		{"a,a,", "", true, ""},
		{"ba,a", "", true, "a"},
		{"a,a,", "a", true, "a"},
		{"ba,ba,a", "a", true, "a"},
		{"ba,ab", "a", true, "a"},
		{"ba,ba,ba", "a", true, "b"},
		{"ba,ba,a", "b", true, "b"},
	} {
		var members [][]string
		for keys := range strings.SplitSeq(x.members, ",") {
			members = append(members, strings.Split(keys, ""))
		}
		got, err := chooseKey(members, x.current, x.begun)
		if err != nil {
			got = "wait"
		}
		if got != x.want {
			t.Errorf("%+v: got %q", x, got)
		}
	}
}
