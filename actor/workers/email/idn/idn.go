package idn

import (
	"strings"
	"unicode"

	"golang.org/x/net/idna"
)

// maxBytes is more than any domain has in UTF-8. Encoding takes quadratic time.
const maxBytes = 1024

// ToASCII writes an international domain as DNS has it. It returns any other text unchanged.
func ToASCII(domain string) string {
	isForeign := func(r rune) bool { return r > unicode.MaxASCII }
	if len(domain) > maxBytes || !strings.ContainsFunc(domain, isForeign) {
		return domain
	}

	ascii, err := idna.Lookup.ToASCII(domain)
	if err != nil {
		return domain
	}
	return ascii
}
