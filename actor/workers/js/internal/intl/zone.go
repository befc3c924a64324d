package intl

import (
	"cmp"
	"regexp"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // a node may have no files of zones

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// zones has the *time.Location of each zone that was found, by its name.
var zones sync.Map

var (
	zoneName = regexp.MustCompile(`^[A-Z][\w+-]{1,20}(/[A-Z][\w+-]{1,20}){0,2}$`)
	zoneWord = regexp.MustCompile(`[a-z]+`)
)

// irregularWords are the words in names of zones that are not simply capitalized.
var irregularWords = strings.Fields("GMT UTC UCT US of es au McMurdo DumontDUrville")

// restoreCase returns the usual spelling of a zone. Intl ignores case, and package time does not.
func restoreCase(name string) string {
	return zoneWord.ReplaceAllStringFunc(strings.ToLower(name), func(word string) string {
		for _, irregular := range irregularWords {
			if strings.EqualFold(word, irregular) {
				return irregular
			}
		}
		return strings.ToUpper(word[:1]) + word[1:]
	})
}

func loadZone(name string) *time.Location {
	if zone, ok := zones.Load(name); ok {
		return zone.(*time.Location)
	}
	if len(name) > 64 {
		return nil
	}
	for _, name := range []string{restoreCase(name), strings.ToUpper(name), name} {
		// Package time also knows the machine's own zone, which differs between nodes.
		if !zoneName.MatchString(name) || strings.HasPrefix(strings.ToLower(name), "local") {
			continue
		}
		if zone, err := time.LoadLocation(name); err == nil {
			zones.Store(name, zone)
			return zone
		}
	}
	return nil
}

// zoneAliases are common names that V8 accepts beside those of the zone data.
var zoneAliases = map[string]string{"PST": "America/Los_Angeles", "CST": "America/Chicago",
	"AST": "America/Anchorage", "IST": "Asia/Kolkata", "JST": "Asia/Tokyo", "BST": "Asia/Dhaka",
	"CTT": "Asia/Shanghai", "AET": "Australia/Sydney", "ECT": "Europe/Paris",
	"EAT": "Africa/Nairobi", "CAT": "Africa/Maputo"}

func findZone(a engine.Args) (any, error) {
	if zone := loadZone(cmp.Or(zoneAliases[strings.ToUpper(a.Text(0))], a.Text(0))); zone != nil {
		return zone.String(), nil
	}
	return nil, nil
}

// readZone returns a zone's offset in seconds and its abbreviation, at a time in milliseconds.
func readZone(a engine.Args) (any, error) {
	zone := loadZone(a.Text(0))
	if zone == nil {
		return nil, engine.Throw("RangeError", "Invalid time zone specified: %s", a.Text(0))
	}
	abbreviation, offset := time.UnixMilli(int64(a.Int(1))).In(zone).Zone()
	return []any{offset, abbreviation}, nil
}
