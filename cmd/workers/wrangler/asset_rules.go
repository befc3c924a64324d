package wrangler

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/nlnwa/whatwg-url/url"

	"github.com/ringfence/ringfence/actor/workers/program"
)

// Cloudflare's limits. Every redirect from the first one with a pattern on counts as dynamic.
const (
	maxStaticRedirects  = 2000
	maxDynamicRedirects = 100
	maxHeaderRules      = 100
	maxRuleLine         = 2000
)

var (
	placeholder = regexp.MustCompile(`:[A-Za-z]\w*`)
	endsInPort  = regexp.MustCompile(`^https://[^/]*:\d+/`)
	beginsBlock = regexp.MustCompile(`^(/|\S+://)`)
	headerName  = regexp.MustCompile("^[\\w!#$%&'*+.^`|~-]+$")
)

// readAssetRules reads _redirects and _headers. It returns nil if they have no rules.
func (p *Project) readAssetRules() (*program.AssetRules, error) {
	return p.parseAssetRules(p.readRuleFile)
}

// parseAssetRules calls read for each of the two files.
func (p *Project) parseAssetRules(
	read func(name string, parseLine func(string) error) error) (*program.AssetRules, error) {
	r := redirectParser{keepsIndex: p.upload.Assets.HTMLHandling == "none"}
	h := headerParser{rules: map[string]*program.HeaderRule{}}
	err := errors.Join(read("_redirects", r.parseLine), read("_headers", h.parseLine))
	if err != nil || len(r.rules)+len(h.rules) == 0 {
		return nil, err
	}
	all := &program.AssetRules{Redirects: r.rules}
	// Cloudflare applies the blocks in the order of their patterns, not in that of the file.
	for _, pattern := range slices.Sorted(maps.Keys(h.rules)) {
		all.Headers = append(all.Headers, *h.rules[pattern])
	}
	return all, nil
}

func (p *Project) readRuleFile(name string, parseLine func(string) error) error {
	file := filepath.Join(from(p.dir, p.assets.get("directory").text()), name)
	if !isFile(file) {
		return nil
	}
	text, err := readText(file)
	p.parseRules(shown(file), string(text), parseLine)
	return err
}

// parseRules parses each line that is no comment. As in Wrangler, an invalid one is a warning.
func (p *Project) parseRules(file, text string, parseLine func(string) error) {
	lines := strings.NewReplacer("\r\n", "\n", "\r", "\n", bom, "").Replace(text)
	invalid := 0
	for i, line := range strings.Split(lines, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if err := parseLine(line); err != nil {
			if invalid++; invalid <= maxShown {
				p.Warnings = append(p.Warnings,
					fmt.Sprintf("%s:%d: the rule is ignored: %v", file, i+1, err))
			}
		}
	}
	if invalid > maxShown {
		p.Warnings = append(p.Warnings,
			fmt.Sprintf("%s: %d rules are ignored in all", file, invalid))
	}
}

var errLongLine = fmt.Errorf("it has more than %d characters", maxRuleLine)

type redirectParser struct {
	keepsIndex bool // /index.html is not redirected to /
	rules      []program.Redirect
	dynamic    int
}

func (p *redirectParser) parseLine(line string) error {
	r, err := parseRedirect(line)
	if err != nil {
		return err
	}
	local := strings.HasPrefix(r.To, "/")
	dynamic := p.dynamic > 0 || strings.Contains(r.From, "*") || placeholder.MatchString(r.From)
	switch {
	case r.Status == 200 && !local:
		return errors.New("status 200 needs a path as its target")
	case local && strings.HasSuffix(strings.TrimSuffix(r.To, ".html"), "/index") &&
		(strings.HasSuffix(r.From, "/*") || strings.HasSuffix(r.From, "/") && !p.keepsIndex):
		return errors.New("an index page redirects to its directory, which could loop; " +
			"name the directory, or set assets.not_found_handling")
	case slices.ContainsFunc(p.rules, func(o program.Redirect) bool { return o.From == r.From }):
		return fmt.Errorf("%s already has a rule", r.From)
	case !dynamic && len(p.rules) == maxStaticRedirects:
		return fmt.Errorf("at most %d static rules are allowed", maxStaticRedirects)
	case p.dynamic == maxDynamicRedirects:
		return fmt.Errorf("at most %d rules are allowed from the first * or placeholder on; "+
			"move static rules to the top", maxDynamicRedirects)
	case dynamic:
		p.dynamic++
	}
	p.rules = append(p.rules, r)
	return nil
}

func parseRedirect(line string) (r program.Redirect, err error) {
	words := strings.Fields(line)
	if i := slices.IndexFunc(words, func(w string) bool { return w[0] == '#' }); i >= 0 {
		words = words[:i]
	}
	if len(words) == 2 {
		words = append(words, "302")
	}
	switch {
	case utf8.RuneCountInString(line) > maxRuleLine:
		return r, errLongLine
	case len(words) != 3:
		return r, errors.New("want a source, a target and an optional status, as in /old /new 301")
	case words[0][0] != '/' && strings.Contains(words[0], "://"):
		return r, errors.New("the source must be a path, without a host")
	}
	r.Status, _ = strconv.Atoi(words[2])
	if !slices.Contains([]int{200, 301, 302, 303, 307, 308}, r.Status) {
		return r, fmt.Errorf("the status is %q: want 200, 301, 302, 303, 307 or 308", words[2])
	}
	if r.From, err = parsePattern("/" + strings.TrimPrefix(words[0], "/")); err != nil {
		return r, err
	}
	to, suffix, err := normalizeURL(words[1])
	r.To = to + suffix
	return r, err
}

type headerParser struct {
	rules   map[string]*program.HeaderRule // by pattern
	current *program.HeaderRule
}

func (p *headerParser) parseLine(line string) error {
	begins := beginsBlock.MatchString(line)
	if begins { // the headers of an invalid pattern must not join the block before
		p.current = &program.HeaderRule{Set: map[string]string{}}
	}
	name, value, sets := strings.Cut(line, ":")
	name, unsets := strings.CutPrefix(name, "! ")
	name, value = strings.ToLower(strings.TrimSpace(name)), strings.TrimSpace(value)
	isControl := func(r rune) bool { return r != '\t' && unicode.IsControl(r) }
	switch {
	case utf8.RuneCountInString(line) > maxRuleLine:
		return errLongLine
	case begins:
		return p.beginBlock(line)
	case p.current == nil:
		return errors.New("want a path, such as /*, before the first header")
	case sets == unsets || sets && value == "" || !headerName.MatchString(name) ||
		strings.ContainsFunc(value, isControl):
		return errors.New(`want "Name: value", "! Name", or a path that begins with /`)
	case unsets:
		p.current.Unset = append(p.current.Unset, name)
	case p.current.Set[name] != "":
		p.current.Set[name] += ", " + value
	default:
		p.current.Set[name] = value
	}
	return nil
}

func (p *headerParser) beginBlock(line string) error {
	switch pattern, err := parsePattern(line); {
	case err != nil:
		return err
	case p.rules[pattern] != nil:
		p.current = p.rules[pattern]
	case len(p.rules) == maxHeaderRules:
		return fmt.Errorf("at most %d rules are allowed", maxHeaderRules)
	default:
		p.current.Pattern, p.rules[pattern] = pattern, p.current
	}
	return nil
}

func parsePattern(text string) (string, error) {
	pattern, _, err := normalizeURL(text)
	names := placeholder.FindAllString(strings.ReplaceAll(pattern, "*", ":splat/"), -1)
	slices.Sort(names)
	switch {
	case len(slices.Compact(names)) < len(names):
		return "", errors.New("a pattern may have * and each placeholder only once")
	case endsInPort.MatchString(pattern):
		return "", errors.New("a pattern cannot have a port")
	}
	return pattern, err
}

// normalizeURL encodes a path or URL as a browser does. The suffix is its query and fragment. The
// host stays as it is, because it may have placeholders.
func normalizeURL(text string) (normal, suffix string, err error) {
	origin, path := "", text
	if rest, ok := strings.CutPrefix(text, "https://"); ok && strings.Trim(rest, "/") != "" {
		rest = strings.TrimLeft(rest, "/")
		end := strings.IndexAny(rest+"/", "/?#")
		origin, path = "https://"+rest[:end], "/"+strings.TrimPrefix(rest[end:], "/")
	}
	u, err := url.Parse("rule://host" + path)
	if err != nil || !strings.HasPrefix(path, "/") {
		return "", "", fmt.Errorf("%q must begin with / or https://", text)
	}
	return origin + u.Pathname(), u.Search() + u.Hash(), nil
}
