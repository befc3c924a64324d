package webapi

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

func TestEntriesOfALongQueryStayApart(t *testing.T) {
	var query strings.Builder
	var want []any
	for i := range 1000 {
		fmt.Fprintf(&query, "n+%d=caf%%C3%%A9%d&&bad=%%FF&", i, i)
		want = append(want, []any{fmt.Sprint("n ", i), fmt.Sprint("café", i)},
			[]any{"bad", "\ufffd"})
	}
	query.WriteString("raw=\xff")
	want = append(want, []any{"raw", "\ufffd"})

	if got, _ := parseQuery(engine.Args{[]byte(query.String())}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %.200s", fmt.Sprint(got))
	}
}
