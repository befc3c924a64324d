package rules

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Head is a response without its body.
type Head struct {
	Status     int
	StatusText string
	Header     Header
	Encoded    bool // the body has its Content-Encoding already
}

// Stored is what an entry keeps of a response, apart from its body.
type Stored struct {
	Head
	Born    time.Time // when its age was 0
	Expires time.Time
	variant string // of the request
}

// defaultLifetimes are for responses that name none. Other statuses are then not stored.
var defaultLifetimes = map[int]time.Duration{
	http.StatusOK:               120 * time.Minute,
	http.StatusMovedPermanently: 120 * time.Minute,
	http.StatusFound:            20 * time.Minute,
	http.StatusSeeOther:         20 * time.Minute,
	http.StatusNotFound:         3 * time.Minute,
	http.StatusGone:             3 * time.Minute,
}

// unstored are the headers of a connection, and those that each answer sets for itself.
var unstored = []string{"age", "cf-cache-status", "cloudflare-cdn-cache-control", "connection",
	"content-length", "keep-alive", "proxy-authenticate", "proxy-authorization", "te", "trailer",
	"transfer-encoding", "upgrade"}

// Admit returns what to keep of a response, or false if it must not be stored. A response that is
// stale from the start is admitted, so that it replaces an older one.
func Admit(request Header, response Head, now time.Time) (Stored, bool) {
	control := parseControl(response.Header)
	header := response.Header.without(slices.Concat(unstored, control.withheld)...)
	lifetime, known := control.lifetime(response, now)
	switch {
	case !known, control.has("no-store"), control.has("private"), header.has("set-cookie"),
		response.Status == http.StatusNotModified:
		return Stored{}, false
	case request.has("authorization") &&
		!control.has("public") && !control.has("s-maxage") && !control.has("must-revalidate"):
		return Stored{}, false
	}

	born := now.Add(-findAge(response.Header))
	expires := born.Add(lifetime)
	if control.usesExpires(response.Header) { // a date does not move with the age
		expires = now.Add(lifetime)
	}

	if !header.has("date") {
		header = header.with("date", now.UTC().Format(http.TimeFormat))
	}
	response.Header = header
	response.StatusText = cmp.Or(response.StatusText, http.StatusText(response.Status))
	return Stored{response, born, expires, variantOf(request, header)}, true
}

// Serves reports whether a request has the values that the response's Vary asks for.
func (s *Stored) Serves(request Header) bool { return variantOf(request, s.Header) == s.variant }

// Size returns the bytes of its texts.
func (s *Stored) Size() int { return len(s.StatusText) + len(s.Header) + len(s.variant) }

// variantOf leaves out Accept-Encoding, because the web port encodes each response for its client.
func variantOf(request, response Header) string {
	var variant strings.Builder
	for _, name := range splitList(strings.ToLower(response.Get("vary"))) {
		if value, found := request.lookup(name); found && name != "accept-encoding" {
			variant.WriteString(name + "\n" + value + "\n")
		}
	}
	return variant.String()
}

// control has the directives of Cache-Control.
type control struct {
	values   map[string]string
	withheld []string // the headers that private=… and no-cache=… name
}

// parseControl reads the most specific of the three headers, and ignores the others.
func parseControl(h Header) control {
	var list string
	for _, name := range []string{"cache-control", "cdn-cache-control",
		"cloudflare-cdn-cache-control"} {
		if value := h.Get(name); value != "" {
			list = value
		}
	}

	c := control{values: map[string]string{}}
	// A semicolon is a common mistake, and must not hide a "private".
	for _, item := range splitList(strings.ReplaceAll(strings.ToLower(list), ";", ",")) {
		name, value, _ := strings.Cut(item, "=")
		name = strings.TrimSpace(name)
		value = strings.Trim(value, "\" \t")
		if (name == "private" || name == "no-cache") && value != "" {
			c.withheld = append(c.withheld, splitList(value)...)
		} else if !c.has(name) {
			c.values[name] = value
		}
	}
	return c
}

func (c control) has(name string) bool {
	_, found := c.values[name]
	return found
}

func (c control) usesExpires(h Header) bool {
	return !c.has("s-maxage") && !c.has("max-age") && h.has("expires")
}

func (c control) lifetime(response Head, now time.Time) (_ time.Duration, known bool) {
	switch {
	case c.has("no-cache"): // there is no server that could validate it
		return 0, true
	case c.usesExpires(response.Header):
		at, err := parseExpires(response.Header.Get("expires"))
		if err != nil {
			return 0, true
		}
		return min(max(at.Sub(now), 0), maxSeconds*time.Second), true
	case c.has("s-maxage"):
		return parseSeconds(c.values["s-maxage"]), true
	case c.has("max-age"):
		return parseSeconds(c.values["max-age"]), true
	}
	lifetime, known := defaultLifetimes[response.Status]
	return lifetime, known
}

// findAge returns the age that shortens a response's life. That of a hit does not: code copies a
// hit's headers to its next value, and a counter would then expire while it is being counted.
func findAge(h Header) time.Duration {
	if h.Get("cf-cache-status") == "HIT" {
		return 0
	}
	return parseSeconds(h.Get("age"))
}

// parseExpires also takes what toISOString and toString make of a Date, as Wrangler does.
func parseExpires(text string) (time.Time, error) {
	text, _, _ = strings.Cut(text, " (") // the zone's name
	for _, layout := range []string{time.RFC3339, "Mon Jan 02 2006 15:04:05 GMT-0700"} {
		if at, err := time.Parse(layout, text); err == nil {
			return at, nil
		}
	}
	return http.ParseTime(text)
}

// maxSeconds stands for any larger number of seconds, as in RFC 9111.
const maxSeconds = 1 << 31

// parseSeconds returns 0 for what is not a number. It drops a fraction, which a program gets when
// it divides milliseconds.
func parseSeconds(text string) time.Duration {
	whole, _, _ := strings.Cut(text, ".")
	n, err := strconv.ParseUint(whole, 10, 64)
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return 0
	}
	return time.Duration(min(n, maxSeconds)) * time.Second
}
