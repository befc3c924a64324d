package rewrite

import (
	"slices"
	"testing"
)

func noSorts(string) int { return 0 }

// FuzzEdits checks that any text is safe to edit, and that an edit only inserts tokens. The project
// sql in cmd/workers/conform compares what edited statements do with workerd.
func FuzzEdits(f *testing.F) {
	for _, text := range []string{
		"SELECT json_object('a', coalesce((SELECT json_group_array(x) AS y FROM t), 1))",
		"CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT json_array((SELECT a -> 1 b)); END;",
		"SELECT json_array(CASE WHEN 1 THEN (WITH a AS (SELECT 1) SELECT json(1)) ELSE (2) END)",
		"SELECT (a) COLLATE b NOT LIKE ? -- c", "NOT LIKE a", "json_array(,(SELECT),CASE,iif())",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		never := func(string, string) bool { return false }
		for _, out := range []string{NestedJSON(text, noSorts), LikeOnBlobs(text, never)} {
			if out == "" {
				continue
			}
			rest := newEditor(out).tokens
			for _, want := range newEditor(text).tokens {
				i := slices.IndexFunc(rest, func(got token) bool { return got.text == want.text })
				if i < 0 && !want.is(";") {
					t.Fatalf("%q lacks %s", out, want.text)
				}
				rest = rest[i+1:]
			}
		}
	})
}

// A dump has the edited text of its views, and importing it edits that again.
func TestNestedJSONIsEditedOnce(t *testing.T) {
	once := NestedJSON("SELECT json_array((SELECT (SELECT json(1))))", noSorts)
	if twice := NestedJSON(once, noSorts); once == "" || twice != "" {
		t.Errorf("got %q, and then %q", once, twice)
	}
}
