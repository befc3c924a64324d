package egress

import (
	"net/netip"
	"strings"
	"testing"
)

func TestSocketsNeedAnEntryForAllButPublicAddresses(t *testing.T) {
	const private = "127.0.0.1:5432 [::1]:5432 0.0.0.0:5432 [::]:5432 [::ffff:127.0.0.1]:5432 " +
		"10.0.5.1:5432 172.16.0.1:1 192.168.0.1:1 100.64.0.1:1 [fd00::1]:1 169.254.1.2:80 " +
		"[fe80::1%eth0]:1 [64:ff9b::a00:501]:1"
	for flag, c := range map[string]struct{ allowed, refused string }{
		"":               {"8.8.8.8:53 [2600::1]:1", private},
		"public":         {"8.8.8.8:53", private},
		"0.0.0.0/0,::/0": {"8.8.8.8:53 [2600::1]:1", private},
		"none":           {"", "8.8.8.8:53 " + private},
		"127.0.0.1":      {"127.0.0.1:1 0.0.0.0:2", "127.0.0.2:1 [::1]:1 8.8.8.8:53"},
		"127.0.0.1:5432": {"127.0.0.1:5432 [::ffff:127.0.0.1]:5432", "127.0.0.1:5433 [::1]:5432"},
		"[::1]:5432":     {"[::1]:5432 [::]:5432", "[::1]:1 127.0.0.1:5432"},
		"::1:5432":       {"[::1:5432]:1", "[::1]:5432"},
		"0.0.0.0/0:5432": {"8.8.8.8:5432", "8.8.8.8:53 " + private},
		"169.254.1.2:80": {"169.254.1.2:80", "169.254.1.2:81 169.254.1.3:80"},
		"128.0.0.0/1:80": {"192.168.0.1:80", "169.254.1.2:80"},
		"10.0.5.0/24:5432,fd00::/8:1,[fc00::/8]:2,[fc00::]/8:3": {
			"10.0.5.9:5432 [fd00::1]:1 [fc00::1]:2 [fc00::1]:3", "10.0.6.1:5432 10.0.5.9:1 [fd00::1]:2"},
	} {
		var r *Rules
		if flag != "" {
			var err error
			if r, err = Parse(strings.Split(flag, ",")); err != nil {
				t.Fatal(err)
			}
		}
		for _, text := range strings.Fields(c.allowed) {
			if to := netip.MustParseAddrPort(text); !r.AllowsSocket(to) || !r.AllowsFetch(to) {
				t.Errorf("%q refuses %s", flag, to)
			}
		}
		for _, text := range strings.Fields(c.refused) {
			to := netip.MustParseAddrPort(text)
			if r.AllowsSocket(to) {
				t.Errorf("%q allows %s", flag, to)
			}
			entry := Normalize(to).String()
			cured, err := Parse([]string{entry})
			if err != nil || !cured.AllowsSocket(to) || cured.AllowsNothing() ||
				!strings.Contains(r.SuggestRemedy(to), entry) {
				t.Errorf("the remedy for %s does not help: %v", to, err)
			}
		}
	}
}

func TestAPortLimitsFetchToo(t *testing.T) {
	r, _ := Parse([]string{"127.0.0.1:5432"})
	if r.AllowsFetch(netip.MustParseAddrPort("127.0.0.1:80")) {
		t.Error("fetch reaches another port")
	}
}

func TestBadPortsAreRefused(t *testing.T) {
	for _, entry := range strings.Fields("127.0.0.1: 127.0.0.1:0 127.0.0.1:65536 :5432 [::1] " +
		"[::1]:x public:443 localhost:5432 0.0.0.0:5432 127.0.0.1:1:2") {
		if _, err := Parse([]string{entry}); err == nil {
			t.Errorf("%s is accepted", entry)
		}
	}
}
