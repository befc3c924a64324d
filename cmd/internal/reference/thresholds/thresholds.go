package thresholds

import (
	_ "embed"
	"fmt"
	"strings"
	"text/template"
	"time"

	"github.com/dustin/go-humanize"
)

//go:embed thresholds.tmpl
var rows string

// Markdown returns the body of the section "Thresholds", with level-three headings and links
// relative to cmd/docs. It reads the constants from the module whose root directory is root.
func Markdown(root string) (string, error) {
	src := newConstants(root)
	printer := func(format func(int64) string) func(string) (string, error) {
		return func(ref string) (string, error) {
			n, err := src.number(ref)
			if err != nil {
				return "", err
			}
			return format(n), nil
		}
	}

	tmpl, err := template.New("thresholds.tmpl").Funcs(template.FuncMap{
		"count":    printer(humanize.Comma),
		"size":     printer(formatSize),
		"duration": printer(formatDuration),
	}).Parse(rows)
	if err != nil {
		return "", fmt.Errorf("cannot parse the thresholds: %w", err)
	}

	var body strings.Builder
	if err := tmpl.Execute(&body, nil); err != nil {
		return "", fmt.Errorf("cannot generate the thresholds: %w", err)
	}
	return body.String(), nil
}

// formatSize uses the largest unit that needs no rounding.
func formatSize(bytes int64) string {
	for _, unit := range []string{"GiB", "MiB", "KiB"} {
		if bytes != 0 && bytes%units[unit] == 0 {
			return humanize.Comma(bytes/units[unit]) + " " + unit
		}
	}
	return withUnit(bytes, "byte")
}

// formatDuration uses the largest unit that needs no rounding, but writes one day as 24 hours.
func formatDuration(nanoseconds int64) string {
	const day = 24 * time.Hour

	switch d := time.Duration(nanoseconds); {
	case d > day && d%day == 0:
		return withUnit(int64(d/day), "day")
	case d >= time.Hour && d%time.Hour == 0:
		return withUnit(int64(d/time.Hour), "hour")
	case d >= time.Minute && d%time.Minute == 0:
		return withUnit(int64(d/time.Minute), "minute")
	case d%time.Second == 0:
		return humanize.Comma(int64(d/time.Second)) + " s"
	case d%time.Millisecond == 0:
		return humanize.Comma(d.Milliseconds()) + " ms"
	default:
		return d.String()
	}
}

// withUnit returns n followed by the singular or plural of unit.
func withUnit(n int64, unit string) string {
	if n != 1 {
		unit += "s"
	}
	return humanize.Comma(n) + " " + unit
}
