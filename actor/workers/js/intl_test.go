package js_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// wantValue checks the value of an expression, in JSON.
func wantValue(t *testing.T, expression, want string) {
	t.Helper()
	newSiteWith(t, js.Config{}, func(*program.Program) {}).is("return "+expression, want)
}

func TestLocalesKnowTheirWeek(t *testing.T) {
	wantValue(t, `["en", "en-GB", "de", "he", "ar-EG", "hi", "en-u-fw-wed",
		"en-u-rg-dezzzz", "en-US-u-ca-iso8601"].map((tag) => new Intl.Locale(tag).getWeekInfo?.())
		.filter(Boolean).map((week) => week.firstDay + ":" + week.weekend).join(" ")`,
		`"7:6,7 1:6,7 1:6,7 7:5,6 6:5,6 7:7 3:6,7 1:6,7 1:6,7"`)
}

func TestUnitsHaveEnglishNames(t *testing.T) {
	for _, c := range []struct{ unit, want string }{
		{"day", "1 day|2 days|1 day|2 days|1d|2d"},
		{"megabyte", "1 megabyte|2 megabytes|1 MB|2 MB|1MB|2MB"},
		{"celsius", "1 degree Celsius|2 degrees Celsius|1°C|2°C|1°C|2°C"},
		{"mile-per-hour", "1 mile per hour|2 miles per hour|1 mph|2 mph|1mph|2mph"},
		{"foot-per-minute", "1 foot per minute|2 feet per minute|1 ft/min|2 ft/min|1′/min|2′/min"},
	} {
		wantValue(t, `["long", "short", "narrow"].flatMap((unitDisplay) => [1, 2].map(
			(n) => n.toLocaleString("en", { style: "unit", unit: "`+c.unit+`", unitDisplay })))
			.join("|")`, `"`+c.want+`"`)
	}
	wantValue(t, `(1).toLocaleString("en",
		{ style: "unit", unit: "week", minimumFractionDigits: 1 })`, `"1.0 wks"`)
	wantValue(t, `(1).toLocaleString("en", { style: "currency", currency: "USD" })`,
		`"$1.00"`)
}

func TestFormatsThatWouldBeWrongThrow(t *testing.T) {
	const attempt = `[() => (5).toLocaleString("en", { style: "currency" }),
		() => (5).toLocaleString("en", { maximumFractionDigits: -1 }),
		() => new Date(0).toLocaleDateString("en", { month: "full" }),
	].map((f) => { try { return f() } catch (e) { return e.name } }).join()`
	wantValue(t, attempt, `"TypeError,RangeError,RangeError"`)
	if js.OnV8 {
		return
	}

	runScripts(t, jstest.New(t, scripted), [][2]string{
		{`return new Date(0).toLocaleDateString("he-u-ca-hebrew")`, "use --engine v8"},
		{`return ["de_DE", "da,en;q=0.9", ["xx", "de"], "?"]
			.map((locale) => new Date(1e8).toLocaleDateString(locale))`,
			`["2.1.1970","2.1.1970","2.1.1970","1/2/1970"]`},
	})
}
