package objects

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
)

// willingHost makes every change.
type willingHost struct{ Changes }

func (willingHost) Change(context.Context, ring.ShardID, actor.ID,
	*host.Change) (host.Outcome, *actor.Error) {
	return host.Done, nil
}

func TestImportChecksFacets(t *testing.T) {
	const key, page = `"storage":[{"key":"k","value":1}]`, `"pages":[{"name":"AA==","value":""}]`
	old := errors.New("a member runs the previous version")
	for _, c := range []struct {
		fields  string
		upgrade error
		want    string
	}{
		{key, old, ""},
		{`"facets":[{"path":["a"],` + key + `,` + page + `}]`, nil, ""},
		{`"facets":[{"path":["a"],` + key + `}]`, old, "cannot import facets"},
		{`"facets":[{"path":[],` + key + `}]`, nil, "is invalid"},
		{`"facets":[{"path":["a\u0000"],` + key + `}]`, nil, "is invalid"},
		{`"facets":[{"path":["a"],` + key + `},{"path":["a"],` + key + `}]`, nil, "appears twice"},
		{`"facets":[{"path":["b"],` + page + `},{"path":["a"],` + page + `}]`, nil, "out of order"},
		{`"facet_pages_from":"AQ==","facets":[{"path":["a"],` + page + `}]`, nil, "out of order"},
		{`"facets":[{"path":["a"],"pages":[{"name":""}]}]`, nil, "not a valid export"},
		{`"facets":[{"path":["a"],"storage":[{"value":1,"key":"` +
			strings.Repeat("k", limit.MaxKey+1) + `"}]}]`, nil, "want 1 to"},
	} {
		s := &Service{cfg: Config{Changes: willingHost{},
			CheckUpgraded: func() error { return c.upgrade }}}
		body, _ := msgpack.Marshal(&ops.ChangeRequest{Object: "Room/r",
			Line: []byte(`{"object":"Room/r",` + c.fields + `}`)})
		_, err := s.change(t.Context(), place{object: actor.ID{Class: "Room", Key: "r"}}, body)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%.100s: got %v, want %q", c.fields, err, c.want)
		}
	}
}
