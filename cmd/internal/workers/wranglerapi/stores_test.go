package wranglerapi

import (
	"fmt"
	"net/http/httptest"
	"testing"
)

// Wrangler asks for pages until one is short.
func TestListsEndWithAShortPage(t *testing.T) {
	for query, want := range map[string]string{"": "[1 2 3 4]", "page=2": "[]",
		"page=2&per_page=3": "[4]", "page=3&per_page=2": "[]", "page=2&per_page=4": "[]",
		"page=-1&per_page=9": "[1 2 3 4]", "page=9223372036854775807&per_page=2": "[]"} {
		q := &request{Request: httptest.NewRequest("GET", "/?"+query, nil)}
		if got := fmt.Sprint(selectPage(q, []any{1, 2, 3, 4})); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}
