package datetext

import (
	"math"
	"slices"
	"strings"
	"time"
)

var (
	months = strings.Fields("jan feb mar apr may jun jul aug sep oct nov dec")
	zones  = map[string]int{"z": 0, "ut": 0, "utc": 0, "gmt": 0, "edt": -4, "est": -5, "cdt": -5,
		"cst": -6, "mdt": -6, "mst": -7, "pdt": -7, "pst": -8}
)

// Parse returns the milliseconds since 1970, or NaN.
func Parse(text string) float64 {
	p := parser{scanner: scanner{rest: text}}
	p.take()
	if !p.readISO() {
		return math.NaN()
	}
	for p.kind != end {
		if !p.readLoose(p.take()) {
			return math.NaN()
		}
	}
	return p.time()
}

// parser collects the parts of a date. Its read methods report whether the text can still be one.
type parser struct {
	scanner
	isISO     bool
	hasNumber bool

	day      []int // up to three numbers, in the text's order
	month    int   // if it has a name
	clock    []int // hour, minute, second and millisecond
	meridiem string

	zoneSign, zoneHours, zoneMinutes int // the sign is 0 without a zone
	awaitsZoneMinutes                bool
}

// readISO reads as much as follows ISO 8601.
func (p *parser) readISO() bool {
	digits, sign := 4, 1
	if p.sign() != 0 {
		digits, sign = 6, p.take().sign()
	}
	year, ok := p.takeNumber(digits, 0, 999999)
	if !ok || year == 0 && sign < 0 {
		return true
	}
	p.day = append(p.day, sign*year)
	p.hasNumber = true

	for _, most := range []int{12, 31} {
		if !p.skip('-') {
			break
		}
		n, ok := p.takeNumber(2, 1, most)
		if !ok {
			return true
		}
		p.day = append(p.day, n)
	}

	p.isISO = p.kind == end || p.isWord("t")
	return !p.isWord("t") || p.readISOClock() && p.readISOZone() && p.kind == end
}

func (p *parser) readISOClock() bool {
	for _, most := range []int{24, 59, 59} {
		p.take() // the T or a colon
		n, ok := p.takeNumber(2, 0, most)
		if !ok {
			return false
		}
		p.clock = append(p.clock, n)
		if p.kind != ':' {
			break
		}
	}

	if len(p.clock) == 3 && p.skip('.') {
		return p.readFraction()
	}
	return len(p.clock) > 1
}

func (p *parser) readFraction() bool {
	if p.kind != number {
		return false
	}
	p.endClock(p.take().milliseconds())
	return true
}

func (p *parser) readISOZone() bool {
	if p.isWord("z") {
		p.take()
		return true
	}
	if p.zoneSign = p.sign(); p.zoneSign == 0 {
		return true
	}

	p.take()
	if n, ok := p.takeNumber(4, 0, 2359); ok {
		p.zoneHours, p.zoneMinutes = n/100, n%100
		return p.zoneMinutes < 60
	}
	var ok bool
	if p.zoneHours, ok = p.takeNumber(2, 0, 23); ok && p.skip(':') {
		p.zoneMinutes, ok = p.takeNumber(2, 0, 59)
		return ok
	}
	return false
}

func (p *parser) readLoose(t token) bool {
	isUTC := p.zoneSign != 0 && p.zoneHours == 0 && p.zoneMinutes == 0 && !p.awaitsZoneMinutes
	switch {
	case t.kind == number:
		p.hasNumber = true
		return p.readNumber(t.value)
	case t.kind == word:
		return p.readWord(strings.ToLower(t.text))
	case t.sign() != 0 && (isUTC || len(p.clock) > 0):
		return p.readOffset(t.sign())
	}
	return !p.hasNumber || t.sign() == 0 && t.kind != ')'
}

func (p *parser) readNumber(n int) bool {
	if p.skip(':') {
		if p.skip(':') {
			p.clock = append(p.clock, n, 0)
			return len(p.clock) == 2
		}
		p.clock = append(p.clock, n)
		p.skip('.')
		return len(p.clock) <= 4
	}

	continuesClock := len(p.clock) > 0 && len(p.clock) < 3 && n < 60 ||
		len(p.clock) == 3 && n < 1000
	switch {
	case p.skip('.') && continuesClock:
		p.clock = append(p.clock, n)
		return p.readFraction()
	case p.awaitsZoneMinutes && n < 60:
		p.zoneMinutes = n
		p.awaitsZoneMinutes = false
		return true
	case continuesClock:
		p.endClock(n)
		return p.kind == end || p.kind == space || p.isWord("z") || p.sign() != 0
	}
	p.day = append(p.day, n)
	p.skip('-')
	return len(p.day) <= 3
}

func (p *parser) endClock(last int) { p.clock = append(p.clock, last, 0, 0, 0)[:4] }

func (p *parser) readWord(text string) bool {
	month := slices.Index(months, text[:min(len(text), 3)])
	hours, isZone := zones[text]
	switch {
	case (text == "am" || text == "pm") && len(p.clock) > 0:
		p.meridiem = text
	case month >= 0:
		p.month = month + 1
		p.skip('-')
	case isZone && p.hasNumber:
		p.zoneSign, p.zoneHours, p.zoneMinutes = -1, -hours, 0
		p.awaitsZoneMinutes = false
	default: // other words may only introduce the date, as a weekday does
		return !p.hasNumber && p.kind != number
	}
	return true
}

func (p *parser) readOffset(sign int) bool {
	var t token
	if p.kind == number {
		t = p.take()
	}

	p.zoneSign, p.zoneHours, p.zoneMinutes = sign, t.value, 0
	if p.awaitsZoneMinutes = p.kind == ':'; p.awaitsZoneMinutes {
		return true
	}
	if len(t.text) > 2 {
		p.zoneHours, p.zoneMinutes = t.value/100, t.value%100
	}
	return len(t.text) > 0 && len(t.text) <= 4
}

func isDay(n int) bool { return n >= 1 && n <= 31 }

func (p *parser) date() (year, month, day int) {
	n := append(p.day, 1, 1, 1)
	switch {
	case p.month != 0 && isDay(n[0]):
		year, month, day = n[1], p.month, n[0]
	case p.month != 0:
		year, month, day = n[0], p.month, n[1]
	case p.isISO || !isDay(n[0]):
		year, month, day = n[0], n[1], n[2]
	default:
		year, month, day = n[2], n[0], n[1]
	}

	if !p.isISO && year >= 0 && year < 100 {
		year = 1950 + (year+50)%100
	}
	return year, month, day
}

// farthest is the largest distance of a Date from 1970, in milliseconds.
const farthest = 8.64e15

func (p *parser) time() float64 {
	year, month, day := p.date()
	c := append(p.clock, 0, 0, 0, 0)[:4]
	if len(p.day) == 0 || month < 1 || month > 12 || !isDay(day) || p.meridiem != "" && c[0] > 12 {
		return math.NaN()
	}
	if p.meridiem != "" {
		c[0] %= 12
	}
	if p.meridiem == "pm" {
		c[0] += 12
	}
	if (c[0] > 23 || c[1] > 59 || c[2] > 59 || c[3] > 999) && !slices.Equal(c, []int{24, 0, 0, 0}) {
		return math.NaN()
	}

	local := time.Date(year, time.Month(month), day, c[0], c[1], c[2], 0, time.UTC).Unix()
	offset := float64(p.zoneSign) * (3600*float64(p.zoneHours) + 60*float64(p.zoneMinutes))
	if t := (float64(local)-offset)*1000 + float64(c[3]); math.Abs(t) <= farthest {
		return t
	}
	return math.NaN()
}
