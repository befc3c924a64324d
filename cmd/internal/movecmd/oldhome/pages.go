package oldhome

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// pageBytes is how much data a page of an object or a database has. One row may exceed it.
const pageBytes = 1 << 20

// IDsOfNames returns the ID of each name.
func (r *Route) IDsOfNames(ctx context.Context, class Store, names []string) ([]string, error) {
	return r.findIDs(ctx, len(names), struct {
		request
		Names []string `json:"names"`
	}{request{"ids", class}, names})
}

// CheckIDs returns each ID in its usual form, or "" if it does not belong to the class.
func (r *Route) CheckIDs(ctx context.Context, class Store, ids []string) ([]string, error) {
	return r.findIDs(ctx, len(ids), struct {
		request
		IDs []string `json:"ids"`
	}{request{"ids", class}, ids})
}

func (r *Route) findIDs(ctx context.Context, count int, q any) (ids []string, _ error) {
	if err := r.ask(ctx, fixed(q), decodeInto(&ids)); err != nil {
		return nil, err
	}
	if len(ids) != count {
		return nil, fmt.Errorf("got %d IDs instead of %d", len(ids), count)
	}
	return ids, nil
}

// PageRequest asks for a page of an object, or without an ID for one of a database.
type PageRequest struct {
	Store
	ID   string  `json:"id,omitempty"`
	Name *string `json:"name,omitempty"`

	// After and Until are cursors from earlier pages. Empty means the start, and the end.
	After string `json:"after,omitempty"`
	Until string `json:"until,omitempty"`
	// Schema is the digest of the schema that the cursors belong to.
	Schema string `json:"schema,omitempty"`
	// Known is the digest of a body that the caller has already.
	Known string `json:"known,omitempty"`

	// Action is done instead of reading. The Page then has only the name and Alarm.
	Action Action `json:"action,omitempty"`
}

// Action changes whether an object's alarm fires. It may be repeated.
type Action string

// The actions.
const (
	Pause  Action = "pause"
	Resume Action = "resume"
)

// AlarmState says whether an object's alarm can fire. Other values than these mean that the object
// is not paused, and that no alarm is known.
type AlarmState string

// The states.
const (
	Active  AlarmState = "active"  // it is set or running
	Pausing AlarmState = "pausing" // the last handler is still running
	Paused  AlarmState = "paused"
)

// ScopedName is the name of an object in a jurisdiction.
type ScopedName struct {
	Name string `json:"name"`
	// Namesakes are the IDs of the name outside this jurisdiction.
	Namesakes []string `json:"namesakes"`
}

// Page is the response to a PageRequest. If the schema has changed, it has nothing but Schema.
type Page struct {
	Schema string  `json:"schema"`
	Name   *string `json:"name"` // of the object, if it knows that
	Next   string  `json:"next"` // empty after the last page
	Digest string  `json:"digest"`
	Body   []byte  `json:"-"` // Content in JSON; empty if Digest is the known one

	Scoped *ScopedName `json:"scoped"` // instead of Name
	Alarm  AlarmState  `json:"alarm"`
	// MayHaveFacets says that the object or its class uses facets, whose data no page has.
	MayHaveFacets bool `json:"facets"`
}

// Content is the body of a page.
type Content struct {
	// Only the first page has these.
	Schema []Definition `json:"schema"`
	Alarm  *int64       `json:"alarm"` // Unix milliseconds

	Keys   []Entry `json:"keys"`
	Tables []Rows  `json:"tables"`
}

// Definition is a row of sqlite_schema.
type Definition struct {
	Type string `json:"type"` // table, virtual, shadow, index, view or trigger
	Name string `json:"name"`
	SQL  string `json:"sql"`
}

// Entry is a key of an object.
type Entry struct {
	Key   string `json:"key"`
	Value string `json:"value"` // for foreign.Encode
	Error string `json:"error"` // why there is no Value
}

// Rows are rows of a table, with their rowid first if it has any. A cell is nil, a real, or a
// string: i and an integer, r and a real, or t or b and a text or a blob in hexadecimal.
type Rows struct {
	Name    string   `json:"name"`
	Columns []string `json:"columns"`
	Rows    [][]any  `json:"rows"`
}

// ReadPage returns a page.
func (r *Route) ReadPage(ctx context.Context, q PageRequest) (page Page, _ error) {
	op := "d1"
	if q.ID != "" {
		op = "object"
	}
	err := r.ask(ctx, func(failures int) any {
		return struct {
			Op string `json:"op"`
			PageRequest
			Bytes int `json:"bytes"`
		}{op, q, shrink(pageBytes, failures)}
	}, func(response *http.Response) (err error) {
		page, err = decodePage(response.Body, q.Known)
		return err
	})
	return page, err
}

// MaxHeads is the most objects for one call of ReadHeads.
const MaxHeads = 32

// ReadHeads is ReadPage for several objects in one request, and without bodies. It is a shortcut:
// an object without an answer has nil, and ReadPage tells why.
func (r *Route) ReadHeads(ctx context.Context, all []PageRequest) ([]*Page, error) {
	heads := make([]*Page, len(all))
	if len(all) == 0 {
		return heads, nil
	}

	var got []*Page
	err := r.ask(ctx, func(failures int) any {
		got = nil
		return struct {
			Op      string        `json:"op"`
			Objects []PageRequest `json:"objects"`
			Bytes   int           `json:"bytes"`
		}{"heads", all[:shrink(len(all), failures)], pageBytes / MaxHeads}
	}, decodeInto(&got))
	switch {
	case err == nil:
		copy(heads, got)
	case errors.Is(err, ErrStopped) || ctx.Err() != nil:
		return nil, err
	}
	return heads, nil
}

func decodePage(body io.Reader, known string) (page Page, _ error) {
	r := bufio.NewReader(io.LimitReader(body, maxResponse))
	head, err := r.ReadBytes('\n')
	if err != nil {
		return page, err
	}
	if err := json.Unmarshal(head, &page); err != nil {
		return page, err
	}
	if page.Body, err = io.ReadAll(r); err != nil {
		return page, err
	}

	isLeftOut := len(page.Body) == 0 && (page.Digest == "" || page.Digest == known)
	if sum := sha256.Sum256(page.Body); !isLeftOut && hex.EncodeToString(sum[:]) != page.Digest {
		return page, errors.New("a page has arrived damaged or incomplete")
	}
	return page, nil
}
