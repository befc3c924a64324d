package node

import (
	"net"
	"strings"
	"testing"
)

func ipNet(s string) net.Addr { return &net.IPNet{IP: net.ParseIP(s)} }

func TestAdvertised(t *testing.T) {
	t.Parallel()
	bound := &net.TCPAddr{IP: net.ParseIP("127.0.0.1"), Port: 7420}
	for _, c := range []struct{ given, want string }{
		{"", "127.0.0.1:7420"},
		{"10.0.0.5:17420", "10.0.0.5:17420"},
		{"db1.example.com:7420", "db1.example.com:7420"},
		{"db1.example.com", "db1.example.com:7420"},
		{"10.0.0.5", "10.0.0.5:7420"},
		{"fd00::5", "[fd00::5]:7420"},
		{"[fd00::5]:7420", "[fd00::5]:7420"},
	} {
		if got, err := advertised("--advertise-listen", c.given, bound); err != nil ||
			got != c.want {
			t.Errorf("%q: others are told %q, %v; want %q", c.given, got, err, c.want)
		}
	}
	for _, bad := range []string{"http://10.0.0.5:7420", "10.0.0.5:0", "10.0.0.5:99999", ":7420",
		"0.0.0.0:7420", "[::]:7420", "0.0.0.0", "10.0.0.5:", "a b:7420"} {
		_, err := advertised("--advertise-listen", bad, bound)
		if err == nil || !strings.Contains(err.Error(), "--advertise-listen") ||
			!strings.Contains(err.Error(), "10.0.0.5:7420") {
			t.Errorf("%q: %v; want an error that names the flag and shows a right form", bad, err)
		}
	}
}

// TestAllInterfaces: whoever is told 0.0.0.0 or [::] calls itself.
func TestAllInterfaces(t *testing.T) {
	t.Parallel()
	for _, any := range []string{"0.0.0.0", "::"} {
		got, err := advertised("--advertise-listen", "", &net.TCPAddr{IP: net.ParseIP(any),
			Port: 7420})
		if err != nil {
			if !strings.Contains(err.Error(), "give --advertise-listen HOST:PORT") {
				t.Errorf("%s: %v", any, err)
			}
			continue
		}
		host, port, err := net.SplitHostPort(got)
		if ip := net.ParseIP(host); err != nil || ip == nil || ip.IsUnspecified() ||
			port != "7420" {
			t.Errorf("--listen %s: others are told %s", any, got)
		}
	}
}

func TestOnlyAddress(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		all  []net.Addr
		want string // empty: an error that names what there is
	}{
		{nil, "127.0.0.1"},
		{[]net.Addr{ipNet("127.0.0.1"), ipNet("::1"), ipNet("fe80::1")}, "127.0.0.1"},
		{[]net.Addr{ipNet("127.0.0.1"), ipNet("10.1.2.3"), ipNet("fd00::1"), ipNet("fd00::2")},
			"10.1.2.3"},
		{[]net.Addr{ipNet("::1"), ipNet("fd00::1")}, "fd00::1"},
		{[]net.Addr{ipNet("10.1.2.3"), ipNet("192.168.1.2")}, ""},
	} {
		got, err := onlyAddress(c.all)
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%v: %q, %v; want %q", c.all, got, err, c.want)
		}
		if err != nil && !strings.Contains(err.Error(), "10.1.2.3, 192.168.1.2") {
			t.Error(err)
		}
	}
}
