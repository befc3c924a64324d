package webapi

import (
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"github.com/nlnwa/whatwg-url/url"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// The standard has added ^ to what a path escapes, and workerd follows it.
var parser = url.NewParser(url.WithPathPercentEncodeSet(url.PathPercentEncodeSet.Set('^')))

// maxBeforeQuery bounds the part of a URL before its query. The parser's time is quadratic in the
// segments of a path and in the length of a user's name, and nothing can interrupt it: without the
// bound, one request could hold an isolate for minutes.
const maxBeforeQuery = 16 << 10

var errTooLong = engine.Throw("RangeError",
	"cannot change the URL: it has more than %d bytes before its query", maxBeforeQuery)

// A data URL has neither segments nor a user.
var dataURL = regexp.MustCompile(`^(?i)data:[a-z;,]`)

func tooLong(s string) bool {
	return len(s) > maxBeforeQuery && !strings.ContainsAny(s[:maxBeforeQuery+1], "?#") &&
		!dataURL.MatchString(s)
}

func parseURL(a engine.Args) (any, error) {
	if parts := plainURL(a.Text(0)); parts != nil && a.Any(1) == nil {
		return parts, nil
	}
	if tooLong(a.Text(0)) || tooLong(a.Text(1)) {
		return nil, nil
	}
	parse := parser.Parse
	if base, ok := a.Any(1).(string); ok {
		if parts := plainReference(a.Text(0), base); parts != nil {
			return parts, nil
		}
		u, err := parser.Parse(wellFormed(base))
		if err != nil {
			return nil, nil
		}
		parse = u.Parse
	}
	u, err := parse(wellFormed(a.Text(0)))
	if err != nil {
		return nil, nil
	}
	return partsOf(u), nil
}

// partsOf has the order that url.js expects.
func partsOf(u *url.Url) []any {
	return []any{u.Href(false), u.Protocol(), u.Username(), u.Password(), u.Hostname(), u.Port(),
		u.Pathname(), u.Search(), u.Hash()}
}

var setters = map[string]func(*url.Url, string){
	"protocol": (*url.Url).SetProtocol,
	"username": (*url.Url).SetUsername,
	"password": (*url.Url).SetPassword,
	"host":     (*url.Url).SetHost,
	"hostname": (*url.Url).SetHostname,
	"port":     (*url.Url).SetPort,
	"pathname": (*url.Url).SetPathname,
	"search":   (*url.Url).SetSearch,
	"hash":     (*url.Url).SetHash,
}

func changeURL(a engine.Args) (any, error) {
	part, value := a.Text(1), wellFormed(a.Text(2))
	if tooLong(a.Text(0)) || len(value) > maxBeforeQuery && part != "search" && part != "hash" {
		return nil, errTooLong
	}
	u, err := parser.Parse(a.Text(0))
	set := setters[part]
	if err != nil || set == nil {
		return nil, nil
	}
	set(u, value)
	return partsOf(u), nil
}

// plainURL returns the parts of an HTTP URL that the parser would change by at most a final slash,
// or nil if it is not sure. Nearly every request parses such a URL, and the parser takes many times
// as long.
func plainURL(s string) []any {
	protocol, usualPort := "https:", "443"
	rest, ok := strings.CutPrefix(s, "https://")
	if !ok {
		protocol, usualPort = "http:", "80"
		rest, ok = strings.CutPrefix(s, "http://")
	}
	if !ok {
		return nil
	}
	slash := strings.IndexByte(rest, '/')
	if slash < 0 {
		s, rest, slash = s+"/", rest+"/", len(rest)
	}
	host, port, hasPort := strings.Cut(rest[:slash], ":")
	if !plainHost(host) || hasPort && (port == usualPort || !plainPort(port)) {
		return nil
	}
	path, search := rest[slash:], ""
	if !only(path, "-._~!$&()*+,;=:@/?%[]|") {
		return nil
	}
	if i := strings.IndexByte(path, '?'); i >= 0 {
		path, search = path[:i], path[i:]
	}
	if search == "?" || strings.Contains(path, "/.") || strings.Contains(path, "/%2") {
		return nil // the last two may begin a segment of dots
	}
	return []any{s, protocol, "", "", host, port, path, search, ""}
}

// plainReference is plainURL for a whole URL or an absolute path, with a base.
func plainReference(s, base string) []any {
	parts := plainURL(base)
	if parts == nil {
		return nil
	}
	if strings.HasPrefix(s, "/") && !strings.HasPrefix(s, "//") {
		href, path, search := parts[0].(string), parts[6].(string), parts[7].(string)
		s = href[:len(href)-len(path)-len(search)] + s
	}
	return plainURL(s)
}

func plainHost(host string) bool {
	last := host[strings.LastIndexByte(host, '.')+1:]
	if last == "" || last[0] <= '9' { // a number makes it an address
		address, err := netip.ParseAddr(host)
		return err == nil && address.Is4()
	}
	return only(host, "-.") && host == strings.ToLower(host) && !strings.Contains(host, "xn--")
}

func plainPort(port string) bool {
	_, err := strconv.ParseUint(port, 10, 16)
	return err == nil && port[0] != '0'
}

// only reports whether s has nothing but ASCII letters, digits and the given marks.
func only(s, marks string) bool {
	for i := range len(s) {
		if !alphanumeric(s[i]) && strings.IndexByte(marks, s[i]) < 0 {
			return false
		}
	}
	return true
}

func alphanumeric(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9' }
