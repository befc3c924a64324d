package egress

import (
	"net/netip"
	"regexp"
	"strings"
	"testing"
)

func TestRulesAllowOnlyTheirAddresses(t *testing.T) {
	const (
		public   = " 8.8.8.8 172.32.0.1 2600::1 ::ffff:8.8.8.8 64:ff9b::8.8.8.8"
		loopback = " 127.0.0.1 127.9.9.9 ::1 ::1%lo ::ffff:127.0.0.1 0.0.0.0 ::"
		private  = " 10.0.0.1 172.31.0.1 192.168.0.1 100.64.0.1 198.18.0.1 240.0.0.1 0.1.2.3" +
			" fd00::1 fec0::1 ::ffff:10.0.0.1 64:ff9b::10.0.0.1 2002:a00:1:: ::10.0.0.1 224.0.1.1"
		linkLocal = " 169.254.1.1 ::ffff:169.254.1.1 64:ff9b::169.254.1.1 fe80::1 fe80::1%eth0" +
			" 64:ff9b:1::169.254.1.1"
	)
	for _, c := range []struct{ flag, allowed, refused string }{
		{"", public + loopback + private, linkLocal},
		{"none", "", public + loopback + private + linkLocal},
		{"public", public, loopback + private + linkLocal},
		{"Public, 127.0.0.0/8, ::1", public + loopback, private + linkLocal},
		{"0.0.0.0/0,::/0,169.254.0.0/15,fe80::/9", public + loopback + private, linkLocal},
		{"169.254.0.0/16,fe80::/10", linkLocal, public + loopback + private},
		{"169.254.1.1", "169.254.1.1", "169.254.1.2"},
		{"10.1.2.3/16", "10.1.0.0 10.1.255.255", "10.0.255.255 10.2.0.0" + public},
		{"::ffff:10.0.0.0/104", "10.0.0.1 ::ffff:10.0.0.1", "11.0.0.1"},
		{"public,192.168.0.0/16", "192.168.1.105" + public, "10.0.0.1 64:ff9b:1::8.8.8.8"},
		{"64:ff9b:1::/48", "64:ff9b:1::8.8.8.8", loopback + private + linkLocal},
		{"0.0.0.0/8", "0.1.2.3", loopback},
	} {
		var r *Rules
		if c.flag != "" {
			var err error
			if r, err = Parse(strings.Split(c.flag, ",")); err != nil {
				t.Fatal(err)
			}
		}
		if r.AllowsNothing() != (c.allowed == "") {
			t.Errorf("%q: AllowsNothing is %v", c.flag, r.AllowsNothing())
		}
		for want, list := range map[bool]string{true: c.allowed, false: c.refused} {
			for a := range strings.FieldsSeq(list) {
				if got := r.Allows(netip.MustParseAddr(a)); got != want {
					t.Errorf("%q: Allows(%s) is %v", c.flag, a, got)
				}
			}
		}
	}
}

func TestParseRefusesMistakes(t *testing.T) {
	for _, list := range [][]string{{}, {""}, {"public", ""}, {"none", "public"}, {"private"},
		{"example.com"}, {"10.0.0.0/33"}, {"10.0.0.1:http"}, {"10/8"}, {"fe80::1%eth0"},
		{"0.0.0.0"}, {"::"}, {"public", "64:ff9b::/96"}, {"::ffff:0:0/96"}} {
		if _, err := Parse(list); err == nil {
			t.Errorf("%q is accepted", list)
		}
	}
}

func TestRemedyAllowsOneMoreAddress(t *testing.T) {
	for rules, pattern := range map[*Rules]string{nil: `--fetch-allow (public,\S+)`,
		Default(): `--fetch-allow (public,\S+)$`, {public: true}: `add (\S+) to`} {
		for _, text := range []string{"169.254.1.2", "fe80::2%eth0", "64:ff9b::169.254.1.2"} {
			a := netip.AddrPortFrom(netip.MustParseAddr(text), 80)
			next := netip.AddrPortFrom(a.Addr().Next(), 80)
			remedy := rules.SuggestRemedy(a)
			flag := regexp.MustCompile(pattern).FindStringSubmatch(remedy)
			if flag == nil {
				t.Fatalf("%q does not match %q", remedy, pattern)
			}
			r, err := Parse(strings.Split(flag[1], ","))
			if err != nil || !r.AllowsFetch(a) || r.AllowsFetch(next) {
				t.Errorf("%s: %q leads to %v, %v", a, remedy, r, err)
			}
		}
	}
}

func TestDefaultAllowsOnlyPublicAddresses(t *testing.T) {
	for text, want := range map[string]bool{"1.1.1.1": true, "2606:4700::1": true,
		"127.0.0.1": false, "::1": false, "0.0.0.0": false, "10.0.5.7": false, "fd00::1": false,
		"::ffff:192.168.0.1": false, "100.64.0.1": false} {
		if got := Default().Allows(netip.MustParseAddr(text)); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
}
