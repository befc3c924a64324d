package js_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestCPULimitEndsSQLAndCrypto(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
	const endless = "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n FROM r) " +
	  "SELECT count(*) FROM r"
	export class Slow extends DurableObject {
	  sql = this.ctx.storage.sql
	  count() { return this.sql.exec("CREATE TABLE IF NOT EXISTS t(n); SELECT * FROM t").toArray() }
	  query() { try { this.sql.exec("INSERT INTO t VALUES (1);" + endless) } catch {} }
	  write() { this.ctx.storage.transactionSync(() => this.sql.exec("INSERT INTO t " + endless)) }
	  async derive() {
	    const salt = new Uint8Array(8), name = "PBKDF2"
	    const key = await crypto.subtle.importKey("raw", salt, name, false, ["deriveBits"])
	    await crypto.subtle.deriveBits({ name, hash: "SHA-512", salt, iterations: 1e7 }, key, 8)
	  }
	}`)
	p.CPU = 100 * time.Millisecond
	w := jstest.NewWith(t, js.Config{}, p)
	for _, method := range []string{"query", "write", "derive"} {
		object := "Slow/" + method
		before := w.Call(object, "count", nil)
		if got := w.Call(object, method, nil); !strings.Contains(got, "CPU time limit") {
			t.Errorf("%s: got %s", method, got)
		}
		if after := w.Call(object, "count", nil); before != "[]" || after != "[]" {
			t.Errorf("%s: the table has %s before, and %s after", method, before, after)
		}
	}
}

func TestCPULimitSparesTheSecondRunOfALargeChange(t *testing.T) {
	slowtest.Only(t)
	// The first run ends at 10,000 pages. Only the second reaches the last row, which computes long.
	p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
	export class Large extends DurableObject {
	  fill(steps) {
	    const { sql } = this.ctx.storage
	    sql.exec("CREATE TABLE t (data)")
	    sql.exec("INSERT INTO t SELECT iif(value <= 45, zeroblob(1e6), " +
	      "(SELECT count(*) FROM generate_series(1, ?))) FROM generate_series(1, 46)", steps)
	    for (let i = 0; i < 1e5; i++); // long enough for a look at the clock
	    return sql.exec("SELECT count(*) n FROM t").one().n
	  }
	}`)
	p.CPU = time.Second
	if got := jstest.NewWith(t, js.Config{}, p).Call("Large/a", "fill", 5e7); got != "46" {
		t.Errorf("got %s", got)
	}
}
