package oldhome

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
)

// Entries of List Namespaces, with the fields by which Wrangler tells them apart.
const (
	own      = `{"id": "own", "script": "shop", "class": "Cart", "use_sqlite": true}`
	twin     = `{"id": "twin", "script": "shop", "class": "Cart"}`
	other    = `{"id": "other", "script": "blog", "class": "Cart"}`
	preview  = `{"id": "p", "script": "shop", "class": "Cart", "preview": {"id": "7", "slug": "a"}}`
	dispatch = `{"id": "d", "script": "shop", "class": "Cart", "dispatch_namespace": "tenants"}`
	nulls    = `{"id": "own", "script": "shop", "class": "Cart", "preview": null,
		"dispatch_namespace": null}`
)

type network func(*http.Request) *http.Response

func (n network) RoundTrip(r *http.Request) (*http.Response, error) {
	response := n(r)
	response.Request = r
	return response, nil
}

func respond(status int, body string) *http.Response {
	w := httptest.NewRecorder()
	w.WriteHeader(status)
	fmt.Fprint(w, body)
	return w.Result()
}

func listBody(result, info string) string {
	return `{"success": true, "errors": [], "result": [` + result + `], "result_info": {` + info + `}}`
}

// healthyBody has one entry on each page. Only the namespace "own" has objects: a, b and c.
func healthyBody(r *http.Request, namespaces []string) string {
	switch {
	case path.Base(r.URL.Path) == "accounts":
		return listBody(`{"id": "023e"}`, `"count": 1`)
	case path.Base(r.URL.Path) == "namespaces":
		page, _ := strconv.Atoi(r.FormValue("page"))
		return listBody(namespaces[page-1], fmt.Sprint(`"count": 1, "total_count": `, len(namespaces)))
	case !strings.HasSuffix(r.URL.Path, "/own/objects"):
		return listBody("", `"count": 0, "cursor": ""`)
	}
	return map[string]string{
		"":  listBody(`{"id": "a"}`, `"count": 1, "cursor": "1"`),
		"1": listBody("", `"count": 0, "cursor": "2"`),
		"2": listBody(`{"id": "b"}`, `"cursors": {"after": "3"}`),
		"3": listBody(`{"id": "c"}`, `"count": 1, "cursor": ""`),
	}[r.FormValue("cursor")]
}

// listCarts returns the IDs of the objects in one string. Pauses take no time.
func listCarts(t *testing.T, n network) (ids string, err error) {
	synctest.Test(t, func(t *testing.T) {
		api := NewAPI("http://127.0.0.1/client/v4", "made-up", "")
		api.client.Transport = n
		for page, failed := range api.ListObjects(t.Context(), "shop", "Cart") {
			for _, o := range page {
				ids += o.ID
			}
			err = failed
		}
	})
	return ids, err
}

func TestObjectsComeFromTheWorkersOwnNamespace(t *testing.T) {
	for _, c := range []struct {
		namespaces []string
		want       string // the objects, or a part of the error
	}{
		{[]string{preview, dispatch, other, own}, "abc"},
		{[]string{own, preview, dispatch}, "abc"},
		{[]string{nulls}, "abc"},
		{[]string{twin}, "<nil>"},
		{[]string{preview, dispatch, other}, "has no class Cart"},
		{[]string{twin, other, own}, "several namespaces"},
	} {
		ids, err := listCarts(t, func(r *http.Request) *http.Response {
			return respond(200, healthyBody(r, c.namespaces))
		})
		if !strings.Contains(fmt.Sprint(ids, err), c.want) {
			t.Errorf("%s: got %q, %v; want %s", c.namespaces, ids, err, c.want)
		}
	}
}

func TestNoBadAnswerCountsAsAList(t *testing.T) {
	fixed := func(status int, body string) func(string) *http.Response {
		return func(string) *http.Response { return respond(status, body) }
	}
	for name, bad := range map[string]func(healthy string) *http.Response{
		"an error with 200": fixed(200,
			`{"success": false, "errors": [{"code": 10013, "message": "internal"}], "result": []}`),
		"no result":          fixed(200, `{"success": true}`),
		"a null result":      fixed(200, `{"success": true, "result": null}`),
		"too few results":    fixed(200, listBody("", `"count": 1`)),
		"other JSON":         fixed(200, `{}`),
		"an empty 200":       fixed(200, ""),
		"a page with 200":    fixed(200, "<html>Back soon</html>"),
		"a page with 404":    fixed(404, "<html>Not found</html>"),
		"a cut without size": func(s string) *http.Response { return respond(200, s[:len(s)-1]) },
		"a cut with a size": func(s string) *http.Response {
			r := respond(200, s[:len(s)/2])
			r.Body = io.NopCloser(io.MultiReader(r.Body, iotest.ErrReader(io.ErrUnexpectedEOF)))
			return r
		},
	} {
		const requests = 1 + 2 + 4 // the account, and the pages of namespaces and of objects
		for first := 1; first <= requests; first++ {
			for _, times := range []int{1, maxAttempts} {
				n := 0
				ids, err := listCarts(t, func(r *http.Request) *http.Response {
					body := healthyBody(r, []string{preview, own})
					if n++; n >= first && n < first+times {
						return bad(body)
					}
					return respond(200, body)
				})
				if err == nil && (ids != "abc" || times == maxAttempts) {
					t.Errorf("%s, %d times from request %d: listed %q", name, times, first, ids)
				}
			}
		}
	}
}

func TestListThatDoesNotAdvanceFails(t *testing.T) {
	ids, err := listCarts(t, func(r *http.Request) *http.Response {
		r.URL.RawQuery = "page=1"
		return respond(200, healthyBody(r, []string{own}))
	})
	if err != errEndless {
		t.Errorf("got %q, %v", ids, err)
	}
}
