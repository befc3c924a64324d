package oldhome

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// DefaultAPI is the address of Cloudflare's API.
const DefaultAPI = "https://api.cloudflare.com/client/v4"

const (
	namespacesPerPage = 100
	objectsPerPage    = 10_000
	maxNamespacePages = 1000
)

// API is Cloudflare's API, for one account.
type API struct {
	*sender
	base, account string
}

// NewAPI returns the API at a base URL. If account is empty, the token must have only one.
func NewAPI(base, token, account string) *API {
	return &API{newSender(token, 1), strings.TrimRight(base, "/"), account}
}

// envelope is a response of the API.
type envelope[T any] struct {
	Success bool
	Errors  []struct{ Message string }
	Result  []T
	Info    struct {
		Cursor  string
		Cursors struct{ After string }
		Count   *int
		Total   int `json:"total_count"`
	} `json:"result_info"`
}

// isComplete tells an empty list from a missing one. Objects that a list lacks are not moved.
func (e *envelope[T]) isComplete() bool {
	if e.Info.Count != nil {
		return len(e.Result) >= *e.Info.Count
	}
	return e.Result != nil
}

func get[T any](ctx context.Context, a *API, path string, query url.Values) (*envelope[T], error) {
	var e *envelope[T]
	err := a.send(ctx, func(int) (*http.Request, error) {
		return http.NewRequest(http.MethodGet, a.base+path+"?"+query.Encode(), nil)
	}, func(r *http.Response) error {
		e = new(envelope[T])
		err := json.NewDecoder(io.LimitReader(r.Body, maxResponse)).Decode(e)
		switch {
		case r.StatusCode == http.StatusOK && err == nil && e.Success && e.isComplete():
			return nil
		case r.StatusCode >= http.StatusInternalServerError:
			return fmt.Errorf("the API answers %s", r.Status)
		case len(e.Errors) == 0:
			return fmt.Errorf("the API answers %s without a complete list; check any proxy on "+
				"the way to %s", r.Status, r.Request.URL.Host)
		}
		return finalError{fmt.Errorf("the API answers %.200q; CLOUDFLARE_API_TOKEN needs the "+
			"permission Workers Scripts Read for the account", e.Errors[0].Message)}
	})
	return e, err
}

func (a *API) findAccount(ctx context.Context) error {
	if a.account != "" {
		return nil
	}
	e, err := get[struct{ ID string }](ctx, a, "/accounts", nil)
	if err != nil || len(e.Result) != 1 {
		return errors.Join(err, errors.New("cannot tell the account; set CLOUDFLARE_ACCOUNT_ID"))
	}
	a.account = e.Result[0].ID
	return nil
}

func (a *API) namespacesPath() string {
	return "/accounts/" + url.PathEscape(a.account) + "/workers/durable_objects/namespaces"
}

// namespace is an entry of List Namespaces.
type namespace struct {
	ID, Script, Class string
	Preview           *struct{}
	Dispatch          string `json:"dispatch_namespace"`
}

// findNamespace returns the ID of the namespace that holds the objects of a class. Those of
// Previews and of dispatch scripts have the same script and class. Taking one of them would move
// none of the Worker's objects, and a check against the same list would pass.
func (a *API) findNamespace(ctx context.Context, worker, class string) (string, error) {
	all, err := a.listNamespaces(ctx)
	if err != nil {
		return "", err
	}

	var ids []string
	for id, n := range all {
		if n.Script == worker && n.Class == class && n.Preview == nil && n.Dispatch == "" {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)

	switch len(ids) {
	case 0:
		return "", fmt.Errorf("the account has no class %s of a Worker %s; check --env and "+
			"CLOUDFLARE_ACCOUNT_ID", class, worker)
	case 1:
		return ids[0], nil
	}
	return "", fmt.Errorf("the account has several namespaces for the class %s of the Worker %s "+
		"(%s); write the IDs of the right one's objects into ids.txt, and unset "+
		"CLOUDFLARE_API_TOKEN", class, worker, strings.Join(ids, ", "))
}

// listNamespaces returns those of the account by their IDs.
func (a *API) listNamespaces(ctx context.Context) (map[string]namespace, error) {
	if err := a.findAccount(ctx); err != nil {
		return nil, err
	}

	all := map[string]namespace{}
	for page := 1; page <= maxNamespacePages; page++ {
		e, err := get[namespace](ctx, a, a.namespacesPath(),
			url.Values{"page": {strconv.Itoa(page)}, "per_page": {strconv.Itoa(namespacesPerPage)}})
		if err != nil {
			return nil, err
		}

		before := len(all)
		for _, n := range e.Result {
			all[n.ID] = n
		}
		if len(all) == before || len(all) == e.Info.Total {
			return all, nil
		}
	}
	return nil, errEndless
}

var errEndless = errors.New("the API's list does not reach its end; try again later")

// ListedObject is an entry of List Objects.
type ListedObject struct {
	ID      string
	HasData *bool `json:"hasStoredData"` // nil if the API does not say
}

// ListObjects yields the objects of a class in pages. An error ends the loop.
func (a *API) ListObjects(ctx context.Context, worker,
	class string) iter.Seq2[[]ListedObject, error] {
	return func(yield func([]ListedObject, error) bool) {
		id, err := a.findNamespace(ctx, worker, class)
		if err != nil {
			yield(nil, err)
			return
		}

		path := a.namespacesPath() + "/" + url.PathEscape(id) + "/objects"
		for query := (url.Values{"limit": {strconv.Itoa(objectsPerPage)}}); ; {
			e, err := get[ListedObject](ctx, a, path, query)
			if err != nil {
				yield(nil, err)
				return
			}
			// Cloudflare's pages name both fields.
			cursor := cmp.Or(e.Info.Cursors.After, e.Info.Cursor)
			if !yield(e.Result, nil) || cursor == "" {
				return
			}
			if cursor == query.Get("cursor") {
				if len(e.Result) > 0 {
					yield(nil, errEndless)
				}
				return
			}
			query.Set("cursor", cursor)
		}
	}
}
