package js

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/assets"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/transport/web/mediatype"
)

func assetRequest(r *Request) assets.Request {
	_, path, query := splitURL(r.URL)
	return assets.Request{Method: r.Method, Path: path, Query: query,
		Navigates: r.Header.Get("Sec-Fetch-Mode") == "navigate"}
}

// asset answers a request from the files of a Worker.
func (rt *Runtime) asset(ctx context.Context, a *program.Assets, r *Request) (*Response, error) {
	origin, path, _ := splitURL(r.URL)
	rules := assets.LoadRules(a)
	found := rules.Find(a, origin, assetRequest(r))
	resp := &Response{Status: found.Status, Header: http.Header{}}
	defer rules.SetHeaders(resp.Header, origin, path) // they override the defaults below
	isPages := a.HTMLHandling == program.PagesHandling
	if isPages {
		resp.Header.Set("Access-Control-Allow-Origin", "*")
		resp.Header.Set("Referrer-Policy", "strict-origin-when-cross-origin")
	}
	if found.Location != "" {
		resp.Header.Set("Location", found.Location)
	}
	if found.File == "" {
		return resp, nil
	}
	hash := a.Files[found.File]
	tag := `"` + hash[:min(len(hash), 32)] + `"`
	resp.Header.Set("Etag", tag)
	if t := mediatype.ByName(found.File); t != "" {
		resp.Header.Set("Content-Type", t)
	}
	if r.Header["Authorization"] == nil && r.Header["Range"] == nil {
		resp.Header.Set("Cache-Control", "public, max-age=0, must-revalidate")
	}
	if isPages {
		resp.Header.Set("X-Content-Type-Options", "nosniff")
	}
	if isPages && found.Status == http.StatusNotFound {
		resp.Header.Set("Cache-Control", "no-store")
		resp.Header.Del("Etag")
	}
	if strings.Contains(r.Header.Get("If-None-Match"), tag) { // also a weak one, or one of a list
		resp.Status = http.StatusNotModified
		return resp, nil
	}
	var err error
	if resp.Body, err = rt.files.Get(ctx, hash); err != nil {
		return nil, fmt.Errorf("cannot read the asset %s: %w", found.File, err)
	}
	resp.asset = hash
	if resp.Status == http.StatusOK {
		resp.Header.Set("Accept-Ranges", "bytes")
		// If-Range keeps a client from joining parts of two versions. A date or a weak tag never
		// matches.
		if since := r.Header.Get("If-Range"); r.Method == http.MethodGet &&
			(since == "" || since == tag) {
			selectRange(resp, r.Header.Get("Range"))
		}
	}
	return resp, nil
}

// selectRange cuts the response with a whole file down to what the header Range asks for.
func selectRange(resp *Response, header string) {
	size := len(resp.Body)
	from, to, status := assets.SelectRange(header, size)
	switch status {
	case http.StatusOK:
		return
	case http.StatusPartialContent:
		resp.Header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, to-1, size))
	default:
		resp.Header.Set("Content-Range", fmt.Sprintf("bytes */%d", size))
	}
	resp.Status, resp.Body, resp.asset = status, resp.Body[from:to], ""
}

func (s *step) fetchAsset(a engine.Args) (any, error) {
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}
	l, iso, request := s.in.newInlet(a.Int(1)), s.in.iso, s.in.request
	iso.inlet(a.Int(5)).close() // no asset reads the body of a request
	go func() {
		resp, err := iso.rt.asset(l.life, iso.version.Assets,
			&Request{Method: a.Text(2), URL: a.Text(3), Header: parseLines(a.Text(4))})
		if err != nil {
			l.close()
			op.complete(nil, err)
			return
		}
		if request != nil && resp.asset != "" {
			request.asset.Store(&servedAsset{resp.asset, resp.Body})
		}
		got := answer{status: resp.Status, lines: headerLines(resp.Header)}
		if len(resp.Body) > heldBody {
			l.openBytes(resp.Body)
			got = got.withInlet(l)
		} else {
			l.close()
			got.body = resp.Body
		}
		op.complete(got.list(), nil)
	}()
	return nil, nil
}
