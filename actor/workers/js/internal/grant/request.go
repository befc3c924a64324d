package grant

import (
	"encoding/json"
	"errors"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/webapi"
)

// The runtime trusts the head of a request or a response that it has made itself, and parses it
// only when code asks. So a head from loaded code must have the form that the runtime would have
// given it. Otherwise a gateway could check one URL or header, and send another.

// maxHead bounds a URL, the headers, and each other part of a head.
const maxHead = 128 << 10

var (
	errMethod  = errors.New("its method is not valid")
	errURL     = errors.New("its URL is not valid, or has more than 128 KiB")
	errHeaders = errors.New("its headers are not valid, or have more than 128 KiB")
	errStatus  = errors.New("its status is not valid")
	errHead    = errors.New("it has a request or a response that is not valid")
)

// Request is the head of a request. Lines has the headers: see runtime/headers.js.
type Request struct {
	Method string `json:"method"`
	URL    string `json:"url"`
	Lines  string `json:"headers"`
	CF     string `json:"cf,omitempty"`
}

// Clean returns the request as trusted code may receive it. visitor is the address of the visitor
// whose request the loaded code serves, and the only one that it may name.
func (r Request) Clean(visitor string) (Request, error) {
	if r.Method == "" || len(r.Method) > 100 || !isName(strings.ToLower(r.Method)) {
		return Request{}, errMethod
	}
	if len(r.CF) > maxHead || !areLines(r.Lines) {
		return Request{}, errHeaders
	}
	if r.URL = normalize(r.URL); r.URL == "" {
		return Request{}, errURL
	}

	var kept []string
	for name, value := range headers(r.Lines) {
		switch name {
		case "cloudflare-workers-version-key": // the request has that of its caller
		case visitorHeader, "x-real-ip", "x-forwarded-for":
			if value == visitor {
				kept = append(kept, name, value)
			}
		default:
			kept = append(kept, name, value)
		}
	}
	r.Lines = strings.Join(kept, "\n")
	return r, nil
}

const visitorHeader = "cf-connecting-ip"

// Visitor returns the address of the visitor in the headers of a request, or "".
func Visitor(lines string) string {
	for name, value := range headers(lines) {
		if name == visitorHeader {
			return strings.Clone(value)
		}
	}
	return ""
}

// normalize returns a URL as JavaScript prints it, or "" if it is not valid.
func normalize(url string) string {
	if len(url) > maxHead {
		return ""
	}
	parsed, _ := webapi.Funcs["parseURL"](engine.Args{url, nil})
	parts, _ := parsed.([]any)
	return engine.Args(parts).Text(0)
}

func headers(lines string) func(yield func(name, value string) bool) {
	return func(yield func(name, value string) bool) {
		for name, value := "", ""; lines != ""; {
			name, lines, _ = strings.Cut(lines, "\n")
			value, lines, _ = strings.Cut(lines, "\n")
			if !yield(name, value) {
				return
			}
		}
	}
}

func areLines(lines string) bool {
	if len(lines) > maxHead || strings.ContainsAny(lines, "\x00\r") {
		return false
	}
	for name := range headers(lines) {
		if !isName(name) {
			return false
		}
	}
	return lines == "" || strings.Count(lines, "\n")%2 == 1
}

// isName reports whether s is an HTTP token in lower case.
func isName(s string) bool {
	return strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~") == ""
}

// Response is the head of a response.
type Response struct {
	Status     int    `json:"status"`
	StatusText string `json:"statusText"`
	Lines      string `json:"headers"`
}

// Check fails unless trusted code may receive the response.
func (r Response) Check(hasSocket bool) error {
	switch {
	case hasSocket != (r.Status == 101), !hasSocket && (r.Status < 200 || r.Status > 599),
		len(r.StatusText) > maxHead, strings.ContainsAny(r.StatusText, "\x00\r\n"):
		return errStatus
	case !areLines(r.Lines):
		return errHeaders
	}
	return nil
}

// cleanHead returns the head of a body in RPC with only the fields that runtime/payload.js sends.
func cleanHead(class, head, visitor string) (string, error) {
	var clean any
	var err error
	switch {
	case strings.HasPrefix(class, "Rpc"), class == "ReadableStream": // nobody reads their heads
		return head, nil
	case len(head) > 4*maxHead:
		return "", errHead
	case strings.HasPrefix(head, "R2:"): // it is only data
		return head, nil
	case class == "Request":
		var r struct {
			Request
			Redirect string `json:"redirect,omitempty"`
			Cache    string `json:"cache,omitempty"`
			Raw      bool   `json:"raw,omitempty"`
		}
		if err = json.Unmarshal([]byte(head), &r); err == nil {
			r.Request, err = r.Clean(visitor)
		}
		clean = r
	default:
		var r struct {
			Response
			Encoded bool   `json:"encoded,omitempty"`
			CF      string `json:"cf,omitempty"`
		}
		if err = json.Unmarshal([]byte(head), &r); err == nil && (r.Status != 0 || r.Lines != "") {
			err = r.Check(false) // Response.error() has neither
		}
		clean = r
	}
	if err != nil {
		return "", errHead
	}
	b, err := json.Marshal(clean)
	return string(b), err
}
