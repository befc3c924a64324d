package js_test

import (
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor/internal/kit"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// insertFacetRows returns a statement that adds so many rows of 1,000 bytes to the table t.
func insertFacetRows(n int) string {
	return fmt.Sprintf("CREATE TABLE IF NOT EXISTS t (v); WITH RECURSIVE c(i) AS (SELECT 1 "+
		"UNION ALL SELECT i + 1 FROM c WHERE i < %d) "+
		"INSERT INTO t SELECT randomblob(1000) FROM c", n)
}

// storer is a prefix for the bodies of a loadingPad. It adds store, which returns a loaded
// facet. The first argument of each method is the path to a descendant.
const storer = `const store = (name, limits) =>
	app(ctx, env, name, limits, { modules: { "main.js": ` +
	"`" + `import { DurableObject } from "cloudflare:workers"
	export class App extends DurableObject {
		below(name) { return this.ctx.facets.get(name, () => ({ class: this.ctx.exports.App })) }
		sql([name, ...path], text) {
			if (name) return this.below(name).sql(path, text)
			return [...this.ctx.storage.sql.exec(text).raw()].join()
		}
		put([name, ...path], key, n) {
			if (name) return this.below(name).put(path, key, n)
			this.ctx.storage.kv.put(key, new Uint8Array(n))
		}
		drop(name) { this.ctx.facets.delete(name) }
	}` + "`" + ` } })
	`

func TestAFacetChangesMoreThanABatchAtOnce(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	p := newLoadingPad(t, js.Config{})
	const check = `SELECT count(*), sum(length(v)), (SELECT * FROM pragma_quick_check)
		FROM t INDEXED BY i`

	for _, sql := range []string{`(text) => store("loaded").sql(["a"], text)`,
		`(text) => ` + facetF + `.run("return [...storage.sql.exec(" + JSON.stringify(text) +
			").raw()].join()")`} {
		run := func(text, want string) {
			t.Helper()
			p.want(storer+fmt.Sprintf("return (%s)(%q)", sql, text), want)
		}
		run(insertFacetRows(12_000), `""`)
		run("CREATE UNIQUE INDEX i ON t (v)", `""`)
		run("UPDATE t SET v = randomblob(900 + 1000 * (rowid = 12000)) WHERE 1", `""`)
		run("UPDATE t SET v = iif(rowid < 11999, randomblob(800), 1)", "error UNIQUE")
		p.Move()
		run(check, `"12000,10801000,ok"`)
	}
}

func TestAFacetsTransactionWritesMoreKeysThanABatch(t *testing.T) {
	slowtest.Only(t)
	withPad(t, func(p pad) {
		const fill = `storage.transactionSync(() => {
			for (let i = 0; i < 10_500; i++) storage.kv.put("k" + i, i)
			%s })`
		const look = `return [[...storage.kv.list()].length,
			[...storage.kv.list({ reverse: true, limit: 1 })].join()]`
		p.want(inFacet(fmt.Sprintf(fill, `throw new Error("undo")`)), "error undo")
		p.want(inFacet(look), `[0,""]`)
		p.want(inFacet(fmt.Sprintf(fill, "")+";"+look), `[10500,"k9999,9999"]`)
		p.Move()
		p.want(inFacet(look), `[10500,"k9999,9999"]`)
		p.want(look, `[0,""]`)
	})
}

func TestALoadedFacetSharesALimitWithItsDescendants(t *testing.T) {
	t.Parallel()
	p := newLoadingPad(t, js.Config{FacetStorage: 1 << 20})
	const full = "error and 1048576 are allowed; delete data or facets"
	sql := func(path, text, want string) {
		t.Helper()
		p.want(storer+fmt.Sprintf(`return store("l").sql(%q, %q)`, path, text), want)
	}

	sql("", insertFacetRows(400), `""`)
	p.want(storer+`await store("l").put("ab", "k", 500_000)`, "null")
	for range 2 {
		sql("", insertFacetRows(200), full)
		sql("c", insertFacetRows(200), full)
		p.want(storer+`await store("l").put("a", "k", 200_000)`, full)
		sql("", "SELECT count(*) FROM t", `"400"`)
		p.Move()
	}

	p.want(storer+`await store("other").put("", "k", 900_000)`, "null")
	p.want(inFacet(`storage.kv.put("k", new Uint8Array(1_500_000))`), "null")

	sql("", "DELETE FROM t WHERE rowid > 100", `""`)
	sql("", insertFacetRows(200), `""`)
	p.want(storer+`await store("l").drop("a")`, "null")
	sql("c", insertFacetRows(400), `""`)
}

func TestAFacetOnAFullDisk(t *testing.T) {
	withPad(t, func(p pad) {
		sql := func(text, want string) {
			t.Helper()
			body := fmt.Sprintf(`return [...storage.sql.exec(%q).raw()].join()`, text)
			p.want(inFacet(body), want)
		}
		const refused = "error disks are nearly full"
		const tell = `; await env.Pad.getByName("b").note(1)`
		sql(insertFacetRows(100), `""`)

		kit.FillDisk(p.Object, true)
		sql(insertFacetRows(100), refused)
		p.want(inFacet(`storage.kv.put("k", new Uint8Array(50_000))`+tell), refused)
		p.want(inFacet(`for (let i = 0; i < 9; i++) storage.kv.put("k" + i, new Uint8Array(1e6))`),
			refused)
		p.want(`return env.Pad.getByName("b").run("return this.notes")`, "[]")
		sql("DELETE FROM t WHERE rowid > 90; SELECT count(*) FROM t", `"90"`)

		kit.FillDisk(p.Object, false)
		sql(insertFacetRows(100), `""`)
		p.Move()
		sql("SELECT count(*) FROM t", `"190"`)
		p.want(inFacet(`return [...storage.kv.list()]`), "[]")
	})
}

func TestALoadedFacetGetsNoOvertime(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	p := newLoadingPad(t, js.Config{})
	endless := "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) " +
		"INSERT INTO t SELECT randomblob(1000) FROM c WHERE i < 20000 OR i % 1e15 = 0.5"
	p.want(storer+`return store("l", { cpuMs: 2000 }).sql("", "CREATE TABLE t (v)")`, `""`)
	p.want(storer+fmt.Sprintf(`return store("l").sql("", %q)`, endless), "error CPU time limit")
	p.want(storer+`return store("l").sql("", "SELECT count(*) FROM t")`, `"0"`)
}
