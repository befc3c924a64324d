package rules

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Answer is the response to a match.
type Answer struct {
	Head
	Parts []Part // of its body
}

// Part is a text, followed by a range of the stored body.
type Part struct {
	Text          string
	Start, Length int64
}

// Length returns the bytes of the answer's body.
func (a Answer) Length() (n int64) {
	for _, p := range a.Parts {
		n += int64(len(p.Text)) + p.Length
	}
	return n
}

// maxRanges is the most that one request gets apart. With more, it gets the whole body.
const maxRanges = 64

// Answer returns what a request gets of an entry whose body has size bytes. boundary returns a text
// that the body does not contain.
func (s *Stored) Answer(request Header, size int64, now time.Time, boundary func() string) Answer {
	age := strconv.FormatInt(int64(max(now.Sub(s.Born), 0)/time.Second), 10)
	a := Answer{Head: s.Head, Parts: []Part{{Length: size}}}
	a.Header = a.Header.with("age", age).with("cf-cache-status", "HIT")

	switch {
	case s.Status/100 == 2 && s.isUnmodified(request):
		a.setStatus(http.StatusNotModified)
		a.Parts = nil
		return a
	case s.Status == http.StatusNoContent, s.Header.has("content-encoding") && !s.Encoded:
		return a // nobody knows the length of the encoded body yet
	case s.Status == http.StatusOK && !s.Header.has("content-encoding") && s.fitsIfRange(request):
		a.selectRanges(request.Get("range"), size, boundary)
	}

	if a.Parts != nil {
		a.Header = a.Header.with("content-length", strconv.FormatInt(a.Length(), 10))
	}
	return a
}

func (a *Answer) setStatus(status int) {
	a.Status = status
	a.StatusText = http.StatusText(status)
}

// isUnmodified lets If-None-Match decide alone: a date cannot tell two changes in one second apart.
func (s *Stored) isUnmodified(request Header) bool {
	if tags := request.Get("if-none-match"); tags != "" {
		own := strings.TrimPrefix(s.Header.Get("etag"), "W/")
		for _, tag := range splitList(tags) {
			if own != "" && (tag == "*" || strings.TrimPrefix(tag, "W/") == own) {
				return true
			}
		}
		return false
	}

	since, err := http.ParseTime(request.Get("if-modified-since"))
	if err != nil {
		return false
	}
	modified, err := http.ParseTime(s.Header.Get("last-modified"))
	return err == nil && !modified.After(since)
}

// fitsIfRange keeps a client from joining the parts of two different bodies.
func (s *Stored) fitsIfRange(request Header) bool {
	wanted := request.Get("if-range")
	return wanted == "" || wanted == s.Header.Get("last-modified") ||
		wanted == s.Header.Get("etag") && !strings.HasPrefix(wanted, "W/")
}

func (a *Answer) selectRanges(header string, size int64, boundary func() string) {
	unit, list, _ := strings.Cut(header, "=")
	items := splitList(list)
	if !strings.EqualFold(strings.TrimSpace(unit), "bytes") || len(items) == 0 ||
		len(items) > maxRanges {
		return
	}
	parts := parseRanges(items, size)
	if (Answer{Parts: parts}).Length() > size { // overlaps would multiply the body
		return
	}

	a.Parts = parts
	a.Header = a.Header.without("content-range")
	a.setStatus(http.StatusPartialContent)
	switch len(parts) {
	case 0:
		a.setStatus(http.StatusRequestedRangeNotSatisfiable)
		a.Header = Header("").with("cf-cache-status", "HIT").
			with("content-range", fmt.Sprint("bytes */", size))
	case 1:
		a.Header = a.Header.with("content-range", parts[0].contentRange(size))
	default:
		a.joinParts(size, boundary())
	}
}

// joinParts makes the body a multipart/byteranges.
func (a *Answer) joinParts(size int64, boundary string) {
	head := "--" + boundary + "\r\n"
	if kind := a.Header.Get("content-type"); kind != "" {
		head += "Content-Type: " + kind + "\r\n"
	}

	gap := ""
	for i, p := range a.Parts {
		a.Parts[i].Text = gap + head + "Content-Range: " + p.contentRange(size) + "\r\n\r\n"
		gap = "\r\n"
	}
	a.Parts = append(a.Parts, Part{Text: "\r\n--" + boundary + "--"})
	a.Header = a.Header.without("content-type").
		with("content-type", "multipart/byteranges; boundary="+boundary)
}

func (p Part) contentRange(size int64) string {
	return fmt.Sprintf("bytes %d-%d/%d", p.Start, p.Start+p.Length-1, size)
}

// parseRanges returns the ranges that begin within the body, or none if one is malformed.
func parseRanges(items []string, size int64) (parts []Part) {
	for _, item := range items {
		from, to, hasDash := strings.Cut(item, "-")
		first, hasFirst := parsePosition(from, size)
		last, hasLast := parsePosition(to, size)

		var p Part
		switch {
		case hasDash && from == "" && hasLast:
			p = Part{Start: size - last, Length: last}
		case hasDash && hasFirst && to == "":
			p = Part{Start: first, Length: size - first}
		case hasFirst && hasLast && first <= last:
			p = Part{Start: first, Length: min(last+1, size) - first}
		default:
			return nil
		}
		if p.Length > 0 {
			parts = append(parts, p)
		}
	}
	return parts
}

// parsePosition returns at most size.
func parsePosition(text string, size int64) (_ int64, ok bool) {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 64)
	return int64(min(n, uint64(size))), err == nil || errors.Is(err, strconv.ErrRange)
}
