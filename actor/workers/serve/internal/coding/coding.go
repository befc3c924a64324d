package coding

import (
	"slices"
	"strconv"
	"strings"
)

// The codings that the port can apply.
const (
	Gzip   = "gzip"
	Brotli = "br"
)

// Weigh returns the weight, from 0 to 1, that the values of Accept-Encoding give a coding.
func Weigh(accepted []string, coding string) (weight float64) {
	for _, line := range accepted {
		for entry := range strings.SplitSeq(line, ",") {
			name, parameter, _ := strings.Cut(entry, ";")
			switch name = strings.TrimSpace(name); {
			case strings.EqualFold(name, coding):
				return readWeight(parameter)
			case name == "*":
				weight = readWeight(parameter)
			}
		}
	}
	return weight
}

func readWeight(parameter string) float64 {
	name, value, _ := strings.Cut(parameter, "=")
	q, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
	if !strings.EqualFold(strings.TrimSpace(name), "q") || err != nil || !(q <= 1) {
		return 1
	}
	return max(q, 0)
}

// Choose returns the offered coding that the client likes best, and the earlier one of equals. It
// returns "" if the client accepts none.
func Choose(accepted []string, offered ...string) (best string) {
	top := 0.0
	for _, coding := range offered {
		if w := Weigh(accepted, coding); w > top {
			best, top = coding, w
		}
	}
	return best
}

// ForbidsChange reports whether the values of Cache-Control have no-transform.
func ForbidsChange(control []string) bool {
	return slices.ContainsFunc(control,
		func(line string) bool { return strings.Contains(strings.ToLower(line), "no-transform") })
}

// otherTypes shrink well, although they are neither text, JSON nor XML by their names.
var otherTypes = []string{"application/javascript", "application/x-javascript",
	"application/ecmascript", "application/x-ndjson", "application/jsonl", "application/wasm",
	"application/yaml", "application/toml", "application/graphql", "application/rtf",
	"application/vnd.ms-fontobject", "font/ttf", "font/otf", "image/x-icon",
	"image/vnd.microsoft.icon", "image/bmp"}

// Shrinks reports whether content of a media type is worth compressing. Event streams are not:
// they stay open for hours, and proxies hold compressed ones back.
func Shrinks(contentType string) bool {
	name, _, _ := strings.Cut(contentType, ";")
	name = strings.ToLower(strings.TrimSpace(name))
	suffix := name[strings.LastIndexAny(name, "/+")+1:]
	return strings.HasPrefix(name, "text/") && name != "text/event-stream" ||
		suffix == "json" || suffix == "xml" || slices.Contains(otherTypes, name)
}
