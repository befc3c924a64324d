package cli

import (
	"regexp"
	"slices"
	"strings"
)

// EnvPrefix begins the names of the environment variables that commands read.
const EnvPrefix = "RINGFENCE_"

// Kubernetes gives each container variables for the Services of its namespace, and Docker for
// linked containers. For those named ringfence or ringfence-…, they have our prefix.
var injected = regexp.MustCompile(
	`_SERVICE_(HOST|PORT(_\w+)?)=|_PORT_\d+_(TCP|UDP|SCTP)\w*=|_PORT=(tcp|udp|sctp)://`)

// Stray is an environment variable with our prefix that nothing reads.
type Stray struct{ Name, Advice string }

// Strays returns the variables of environ that mean nothing. settings are the variables that users
// set, and flags the names of flags, the likeliest first. own are the variables that commands set.
func Strays(environ, settings, own, flags []string) (all []Stray) {
	for _, entry := range environ {
		name, _, _ := strings.Cut(entry, "=")
		rest, ours := strings.CutPrefix(strings.ToUpper(name), EnvPrefix)
		if ours && !slices.Contains(settings, name) && !slices.Contains(own, name) &&
			!strings.HasPrefix(rest, "TEST_") && !injected.MatchString(entry) {
			all = append(all, Stray{name, advise(rest, settings, flags)})
		}
	}
	return all
}

// advise names the variable or the flag that name resembles most. name has no prefix.
func advise(name string, settings, flags []string) string {
	advice, best := "commands read only "+strings.Join(settings, ", "), 0
	consider := func(other, text string) {
		if n := likeness(words(name), words(other)); n > best {
			advice, best = text, n
		}
	}
	for _, s := range settings {
		consider(strings.TrimPrefix(s, EnvPrefix), "did you mean "+s+"?")
	}
	for _, f := range flags {
		consider(f, "did you mean the flag --"+f+"? It has no variable")
	}
	return advice
}

func words(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return r == '_' || r == '-' })
}

// likeness is highest for the same letters, lower for a typing mistake, and lower still if one name
// has all words of the other. Otherwise it is 0.
func likeness(a, b []string) int {
	if len(a) > len(b) {
		a, b = b, a
	}
	switch x, y := strings.Join(a, ""), strings.Join(b, ""); {
	case x == y:
		return 1000
	case min(len(x), len(y)) >= 3 && oneSlip(x, y):
		return 900
	case slices.ContainsFunc(a, func(w string) bool { return !slices.Contains(b, w) }):
		return 0
	}
	return 10*len(a) - len(b)
}

// oneSlip reports whether one letter is missing, added or wrong, or two are swapped.
func oneSlip(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a) <= 1 && len(b) <= 1 || len(a) == 2 && b == a[1:]+a[:1]
}
