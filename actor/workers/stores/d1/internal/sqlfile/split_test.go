package sqlfile

import (
	"fmt"
	"strings"
	"testing"
)

func showStatements(text string) string {
	var out []string
	for st, err := range Split(strings.NewReader(text)) {
		if err != nil {
			cause, _, _ := strings.Cut(err.Error(), ";")
			return cause
		}
		out = append(out, fmt.Sprint(st.Line, ":", st.SQL))
	}
	return strings.Join(out, "|")
}

const trigger = "create /**/ trigger t after insert on a begin select case when 1 then 2 end; end"

var samples = map[string]string{
	"":                                  "",
	"-- it's; \xe9\n;; /* a;\n*/ a;\nb": "3:a|4:b",
	"a ';''--' \";\" `;` [;]; b -- ;":   "1:a ';''--' \";\" `;` [;]|1:b -- ;",
	trigger + ";\nb;":                   "1:" + trigger + "|2:b",
	"a\r\n'\r\n';\r\n\ufeffb\u00a0c;":   "1:a\n'\r\n'|4:b c",
	"-- x\ra -- y\rb;\rc":               "2:a -- y\nb|4:c",
	"a;\nb 'c;\n":                       "line 2: a quote or comment in this statement is never closed",
	"a;\n/*/ b;":                        "line 2: a quote or comment in this statement is never closed",
	"a\n'\xe9';":                        "line 2: the byte 0xe9 is not UTF-8",
	"a\n\x00 b;":                        "line 2: found a zero byte",
	"SQLite format 3\x00":               "it is a SQLite database, not SQL text",
}

func TestSplitFindsStatementsAndLines(t *testing.T) {
	for text, want := range samples {
		if got := showStatements(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestTokensSpanReads(t *testing.T) {
	const text = "a;\r\n--;\n'é;';b"
	for cut := range len(text) + 1 {
		padding := "/*" + strings.Repeat(" ", readBytes-4-cut) + "*/"
		if got := showStatements(padding + text); got != "1:a|3:'é;'|3:b" {
			t.Errorf("cut at %d: %q", cut, got)
		}
	}
}

func TestNoWriteCountsAsQuery(t *testing.T) {
	for text, want := range map[string]bool{
		"-- a\nselect replace('; delete', 1, 2);;":       true,
		"WITH a AS (SELECT 1) SELECT * FROM a":           true,
		"PRAGMA table_info(a)":                           true,
		"WITH a AS (SELECT 1) REPLACE INTO b VALUES (1)": false,
		"WITH a AS (SELECT 1) update b SET n = n + 1":    false,
		"SELECT 1; DROP TABLE a":                         false,
		"SELECT 1 -- \r'\n; DROP TABLE a -- '":           false,
		"PRAGMA optimize":                                false,
	} {
		if IsQuery(text) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
}

func FuzzSplit(f *testing.F) {
	for text := range samples {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for st, err := range Split(strings.NewReader(text)) {
			if again := showStatements(st.SQL); err == nil && again != "1:"+st.SQL {
				t.Errorf("%q splits into %q", st.SQL, again)
			}
		}
	})
}

func TestFindTargetReadsNames(t *testing.T) {
	for text, want := range map[string]string{
		`insert or replace into main."A""b" values (1)`:         `REPLACE a"b`,
		"WITH x AS (SELECT 1) UPDATE OR IGNORE [T 1] SET a = 1": "UPDATE t 1",
		"CREATE UNIQUE INDEX IF NOT EXISTS i ON `t` (a)":        "CREATE INDEX t",
		"CREATE VIRTUAL TABLE IF NOT EXISTS 'it''s' USING fts5": "CREATE VIRTUAL TABLE it's",
		"DROP TABLE /* a */ IF EXISTS É":                        "DROP TABLE É",
		"WITH x AS (SELECT 1) SELECT replace(1, 2, 3)":          " ",
	} {
		if got := FindTarget(text); got.Verb+" "+got.Table != want {
			t.Errorf("%s: got %+v, want %s", text, got, want)
		}
	}
}

func FuzzFindTarget(f *testing.F) {
	f.Add(`INSERT INTO sqlite_schema VALUES('table','v','v',0,'CREATE VIRTUAL TABLE v USING a(b=''')`)
	f.Add("INSERT INTO a.'b''' VALUES(-Inf, '\xe9')")
	f.Fuzz(func(t *testing.T, text string) {
		if got := FindTarget(text); got.Name > got.Rest || got.Rest > len(text) {
			t.Errorf("got %+v", got)
		}
		if create := ReadDeclaration(text); create != "" && !BeginsWith(create, "CREATE") {
			t.Errorf("it declares %q", create)
		}
		_, _, _ = SpellInfinities(text), castStrings(text), Terminate(text)
	})
}
