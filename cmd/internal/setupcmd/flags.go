package setupcmd

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/acme"
	"github.com/ringfence/ringfence/cmd/internal/address"
)

// A flag of the node has one place. One that is among NodeArgs replaces that of Flags: many flags
// add up if they are given twice, and a permission could then never be taken back.

// ownFlags are the entries of Flags that setup has its own flags for. The others are the default of
// --fetch-allow, and what a join has copied from the arguments of another server.
var ownFlags = []string{"console-host", "acme", "workers", "backup"}

// namesFlag reports whether NodeArgs has a flag.
func (s *settings) namesFlag(name string) bool {
	return slices.ContainsFunc(s.NodeArgs, func(arg string) bool {
		return arg == "--"+name || strings.HasPrefix(arg, "--"+name+"=")
	})
}

func formatFlag(name, value string) []string {
	switch {
	case value == "" || value == "true" || value == acme.DefaultDirectory:
		return []string{"--" + name}
	case name == "acme" || value == "false": // an optional value needs the =
		return []string{"--" + name + "=" + value}
	}
	return []string{"--" + name, value}
}

// replaceArgs replaces all flags that the user has given after --, also those that a join has
// copied. It returns the names of those that are gone.
func (s *settings) replaceArgs(args []string) (gone []string) {
	old := *s
	s.NodeArgs, s.Flags = append([]string(nil), args...), maps.Clone(s.Flags)
	maps.DeleteFunc(s.Flags, func(name, _ string) bool { return !slices.Contains(ownFlags, name) })
	s.addDefaults()

	for name, value := range old.Flags {
		if kept, ok := s.Flags[name]; (!ok || kept != value) && !s.namesFlag(name) {
			gone = append(gone, "--"+name)
		}
	}
	for _, arg := range old.NodeArgs {
		flag, _, _ := strings.Cut(arg, "=")
		if name, ok := strings.CutPrefix(flag, "--"); ok && !s.namesFlag(name) {
			gone = append(gone, flag)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(gone)))
}

func (s *settings) addDefaults() {
	if s.hasFlag("workers") {
		s.Flags["fetch-allow"] = "public"
	}
}

// migrate brings the settings of 0.4.0 up to date. It returns the flags that the node has twice.
//
// That release added NodeArgs to Flags. The node keeps both, since an upgrade must not cut its
// Workers off. It also did not note whether the user had given the address.
func (s *settings) migrate() (twice []string) {
	if s.Format >= settingsFormat {
		return nil
	}

	s.Format = settingsFormat
	host, _ := splitAddr(s.Listen)
	ip, _ := netip.ParseAddr(s.Advertise)
	s.AdvertiseChosen = isWildcard(host) && address.IsLocal(ip)

	for _, name := range slices.Sorted(maps.Keys(s.Flags)) {
		// With none, the node has refused to start.
		isNone := slices.Contains(s.NodeArgs, "none") || slices.Contains(s.NodeArgs, "--"+name+"=none")
		if s.namesFlag(name) && !(name == "fetch-allow" && isNone) {
			flag := formatFlag(name, s.Flags[name])
			s.NodeArgs = slices.Concat(flag, s.NodeArgs)
			twice = append(twice, strings.Join(flag, " "))
		}
	}
	return twice
}
