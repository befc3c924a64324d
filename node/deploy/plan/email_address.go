package plan

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/workers/email/idn"
)

const maxEmailAddressBytes = 254 // RFC 5321

// CleanEmailAddress returns an address, or a catch-all such as *@example.com, as tables have it.
func CleanEmailAddress(given string) (string, error) {
	address := foldEmailAddress(strings.TrimSpace(given))
	local, domain, _ := strings.Cut(address, "@")
	isSpecial := func(r rune) bool {
		return !unicode.IsPrint(r) || strings.ContainsRune(` "(),:;<>[\]*`, r)
	}
	isBadLabel := func(label string) bool { return !isName(label) }

	if len(address) > maxEmailAddressBytes || !utf8.ValidString(given) || local == "" ||
		local != "*" && strings.ContainsFunc(local, isSpecial) ||
		slices.ContainsFunc(strings.Split(domain, "."), isBadLabel) {
		return "", fmt.Errorf("%.100q is not an email address; write help@example.com, or "+
			"*@example.com for a whole domain", given)
	}
	return address, nil
}

// foldEmailAddress returns an address in lower case, with its domain in ASCII.
func foldEmailAddress(address string) string {
	start := strings.LastIndexByte(address, '@') + 1
	return strings.ToLower(address[:start] + idn.ToASCII(address[start:]))
}

// emailPatterns returns the clean addresses that match a recipient, the most specific first: the
// recipient, the recipient without its +detail, and the catch-alls of its domain and those above.
func emailPatterns(recipient string) []string {
	recipient = foldEmailAddress(recipient)
	at := strings.LastIndexByte(recipient, '@')
	if at < 0 {
		return nil
	}

	base, _, _ := strings.Cut(recipient[:at], "+")
	domain := recipient[at+1:]
	patterns := []string{recipient, base + "@" + domain, "*@" + domain}
	for strings.Count(domain, ".") > 1 {
		_, domain, _ = strings.Cut(domain, ".")
		patterns = append(patterns, "*@"+domain)
	}
	return patterns
}

// EmailRouter has the name of a Worker for each clean address.
type EmailRouter map[string]string

// Find returns the Worker that gets a recipient's messages, or "".
func (r EmailRouter) Find(recipient string) string {
	for _, pattern := range emailPatterns(recipient) {
		if worker := r[pattern]; worker != "" {
			return worker
		}
	}
	return ""
}

// IsProduction reports whether an environment inherits the email addresses of its Wrangler file.
func IsProduction(env string) bool { return env == "production" || env == "prod" }
