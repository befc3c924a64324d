//go:build slow

package local

import "testing"

func TestFreeAddrs(t *testing.T) {
	addrs, err := Ports(5, 0, true)
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for _, a := range addrs {
		for _, s := range []string{a.Listen, a.Gossip, a.HTTP, a.Web} {
			if seen[s] {
				t.Errorf("%s is given twice", s)
			}
			seen[s] = true
		}
		if err := tryPorts(1, a); err != nil {
			t.Errorf("not free: %v", err)
		}
	}
}
