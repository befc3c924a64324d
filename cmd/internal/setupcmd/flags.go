package setupcmd

import (
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd/acme"
	"github.com/ringfence/ringfence/cmd/internal/nodecmd/address"
	"github.com/ringfence/ringfence/store/backup"
)

// A flag of the node has one place. One that is among NodeArgs replaces that of Flags: many flags
// add up if they are given twice, and a permission could then never be taken back.

// ownFlags are the entries of Flags that setup has its own flags for. The others are what a join
// has copied from the arguments of another server, and the --fetch-allow that 0.7.0 wrote.
var ownFlags = []string{"console-host", "acme", "workers", "backup"}

// namesFlag reports whether NodeArgs has a flag.
func (s *settings) namesFlag(name string) bool {
	return slices.ContainsFunc(s.NodeArgs, func(arg string) bool {
		return arg == "--"+name || strings.HasPrefix(arg, "--"+name+"=")
	})
}

func formatFlag(name, value string) []string {
	switch {
	case name == "cluster-name": // "true" is a name too
	case value == "" || value == "true" || value == acme.DefaultDirectory:
		return []string{"--" + name}
	case name == "acme" || value == "false": // an optional value needs the =
		return []string{"--" + name + "=" + value}
	case name == "backup" && value == backup.None: // scripts take "--backup " for a backup
		return []string{"--backup=" + value}
	}
	return []string{"--" + name, value}
}

// replaceArgs replaces all flags that the user has given after --, also those that a join has
// copied.
func (s *settings) replaceArgs(args []string) {
	s.NodeArgs, s.Flags = append([]string(nil), args...), maps.Clone(s.Flags)
	_, hadLimit := s.Flags["fetch-allow"]
	maps.DeleteFunc(s.Flags, func(name, _ string) bool { return !slices.Contains(ownFlags, name) })
	if hadLimit { // after a rollback to 0.7.0, Workers would reach every address without it
		s.Flags["fetch-allow"] = "public"
	}
}

// findFlag returns the value that the node gets for a flag, or the last one of several.
func (s *settings) findFlag(name string) string {
	value := s.Flags[name]
	for i, arg := range s.NodeArgs {
		if given, ok := strings.CutPrefix(arg, "--"+name+"="); ok {
			value = given
		} else if arg == "--"+name && i+1 < len(s.NodeArgs) {
			value = s.NodeArgs[i+1]
		}
	}
	return value
}

// migrate brings the settings of 0.4.0 up to date. It returns the flags that the node has twice.
//
// That release added NodeArgs to Flags. The node keeps both, since an upgrade must not cut its
// Workers off. It also did not note whether the user had given the address, so that
// counts as chosen, unless this is the way back from a rollback and the file for it says otherwise.
func (s *settings) migrate(l layout) (twice []string) {
	if s.Format >= settingsFormat {
		return nil
	}

	s.Format = settingsFormat
	host, _ := splitAddr(s.Listen)
	ip, _ := netip.ParseAddr(s.Advertise)
	s.AdvertiseChosen = isWildcard(host) && address.IsLocal(ip)
	if b, err := os.ReadFile(l.addressFile()); err == nil {
		s.AdvertiseChosen = strings.TrimSpace(string(b)) == s.Advertise
	}

	for _, name := range slices.Sorted(maps.Keys(s.Flags)) {
		// With none, the node has refused to start.
		isNone := name == "fetch-allow" && s.findFlag(name) == "none"
		if s.namesFlag(name) && !isNone && !slices.Contains(ownFlags, name) {
			flag := formatFlag(name, s.Flags[name])
			s.NodeArgs = slices.Concat(flag, s.NodeArgs)
			twice = append(twice, strings.Join(flag, " "))
		}
	}
	return twice
}
