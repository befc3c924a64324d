package generated

import (
	"fmt"
	"strings"
)

// A program must have one right answer, so it relies only on orders that Cloudflare promises:
//
//   - Nothing else runs while code awaits storage, a transaction or blockConcurrencyWhile.
//   - Critical sections run in the order in which they were asked for.
//   - Timers run in the order of their times, and the calls of a stub in the order made.
//
// Code whose order is open, such as two branches that await replies, gets a lane each: its own
// keys, rows and notes. It shares only the counters, which come out the same in every order unless
// an update is lost. Branches within one callback run the same code, because nobody promises how
// many promise jobs an operation takes.

// place says what a statement may do.
type place struct {
	lane  int
	depth int

	isSync      bool // it cannot await
	isClosed    bool // it must keep the input gate closed
	isRacing    bool // other lanes run whenever it waits
	isMirrored  bool // two copies of it alternate, so neither may throw alone
	inSection   bool
	inTx        bool // the variable txn is an open transaction
	inQueue     bool // it is a job of Base.serially
	inHandler   bool // workerd keeps a fired alarm if transactionSync rolls back a setAlarm
	mayReset    bool // nothing else is in progress
	mayLeave    bool // no reset will come, so it may leave work behind
	sparesAlarm bool // it must not change the alarm

	usesFacets   bool
	sharesFacets bool // no other code uses the facets "a" and "b" meanwhile
	inFacet      bool
}

func (p place) store() string {
	if p.inTx {
		return "txn"
	}
	return "this.storage"
}

// beside returns the place of code that runs while other code is in progress.
func (p place) beside() place {
	p.mayReset = false
	p.sharesFacets = false
	return p
}

// closed returns the place of code whose order depends on the input gate.
func (p place) closed() place {
	p.isClosed = true
	return p
}

const maxDepth = 3

func (g *generator) block(p place) block {
	p.depth++
	var b block
	for range 1 + g.IntN(6-p.depth) {
		b.statements = append(b.statements, g.statement(p))
	}

	switch {
	case g.oneIn(12):
		b.statements = append(b.statements, g.write(p, `throw new Error("e$new")`))
	case p.mayReset && g.oneIn(8):
		b.statements = append(b.statements, g.write(p, `this.ctx.abort("e$new")`))
	}
	return b
}

func (g *generator) statement(p place) statement {
	if p.usesFacets && g.oneIn(4) {
		return g.facetStatement(p)
	}

	nests := p.depth < maxDepth
	for {
		switch n := g.IntN(20); {
		case n < 4:
			return g.write(p, g.pick(syncOperations...))
		case n < 5 && nests:
			return g.syncNesting(p)
		case n < 6 && !p.isRacing:
			return g.write(p, g.pick(sharedOperations...))
		case n == 6 && p.isSync && !p.isRacing && !p.sparesAlarm && !p.inHandler:
			return g.write(p, `this.setAlarm(this.storage, FAR + $new)`)
		case p.isSync:
		case n < 9:
			return g.write(p, g.pick(asyncOperations...))
		case n < 10 && !p.isRacing:
			return g.write(p, g.pick(sharedReads...))
		case n < 11 && !p.isRacing && !p.sparesAlarm:
			return g.write(p, g.pick(alarmWrites...))
		case n < 13 && !p.isClosed:
			return g.wait(p)
		case n >= 13 && n < 18 && nests:
			return g.nesting(p)
		case n >= 18 && nests && !p.isClosed:
			return g.fork(p)
		}
	}
}

var syncOperations = []string{
	`this.kv.put($key, $new)`,
	`this.storage.put($key, $new)`,
	`{ const value = { list: [$new] }; this.kv.put($key, value); value.list.push(0) }`,
	`this.note($lane, this.kv.get($key))`,
	`for (const [key] of this.kv.list({ prefix: "$lane/", limit: $id })) this.kv.delete(key)`,
	`this.note($lane, this.kv.delete($key))`,
	`this.note($lane, [...this.kv.list({ prefix: "$lane/" })])`,
	`for (const [key] of this.kv.list({ prefix: "$lane/", reverse: true })) {` +
		` this.note($lane, key); break }`,
	`this.sql.exec("INSERT INTO items VALUES ($lane, $id, $new)")`,
	`this.sql.exec("INSERT OR REPLACE INTO items VALUES ($lane, $id, ?)", $new)`,
	`this.sql.exec("INSERT OR IGNORE INTO items VALUES ($lane, $id, 0);` +
		` INSERT OR IGNORE INTO parts VALUES ($lane, $id, $new)")`,
	`this.sql.exec("DELETE FROM items WHERE lane = $lane AND id = $id")`,
	`this.note($lane, this.sql.exec("UPDATE items SET value = $new WHERE lane = $lane` +
		` RETURNING id").toArray())`,
	`this.note($lane, this.sql.exec("SELECT count(*) AS n FROM parts WHERE lane = $lane").one())`,
	`{ const rows = this.sql.exec("SELECT * FROM items WHERE lane = $lane").raw();` +
		` const [first] = rows; this.note($lane, [first, [...rows]]) }`,
}

var asyncOperations = []string{
	`await $store.put($key, $new)`,
	`$store.put($key, $new)`,
	`await $store.put({ $key: $new, "$lane/d": $new })`,
	`$store.delete($key)`,
	`this.note($lane, await $store.get($key))`,
	`this.note($lane, await $store.get([$key, "$lane/d", "$lane/a"]))`,
	`this.note($lane, await $store.delete([$key, "$lane/d"]))`,
	`this.note($lane, await $store.list({ prefix: "$lane/", limit: $id }))`,
	`this.note($lane, await $store.list({ start: "$lane/", end: $key, reverse: true }))`,
	`{ const read = $store.get($key); $store.put($key, $new); this.note($lane, await read) }`,
	`await $store.get($key).then((n) => $store.put($key, [n, $new])).then(() => this.note($lane, 0))`,
}

// These use what belongs to no lane.
var (
	sharedOperations = []string{`this.addLine($new)`, `this.note($lane, this.lastLine())`}
	sharedReads      = []string{
		`this.note($lane, nameAlarm(await $store.getAlarm()))`,
		`this.note($lane, nameAlarm(await this.storage.getAlarm()))`,
		`this.note($lane, [await $store.get("count"), this.count])`,
	}
	alarmWrites = []string{
		`await this.setAlarm($store, FAR + $new)`,
		`this.setAlarm($store, FAR + $new)`,
		`await this.setAlarm($store, null)`,
		`await this.deleteAll()`,
	}
)

// wait returns a statement that opens the input gate, unless it is in a critical section.
func (g *generator) wait(p place) statement {
	switch {
	case p.mayLeave && p.isRacing && p.depth < maxDepth && g.oneIn(4):
		_, body := g.background(p)
		body.isMethod = true
		return g.write(p, `this.later(this.peer.callBack("Program", "%s").catch(() => {}));`+
			` await sleep($delay)`, body)
	case p.mayLeave && g.oneIn(4):
		return g.write(p, `this.later(this.peer.push($lane, $new))`)
	case p.mayLeave && p.isRacing && !p.inSection && p.depth < maxDepth && g.oneIn(3):
		text, body := g.background(p)
		return g.write(p, text, body)
	case !p.inSection && !p.inQueue && p.depth < maxDepth && g.oneIn(4):
		p.inQueue = true
		return g.write(p, `await this.serially(async () => { const n = this.kv.get("jobs") ?? 0;`+
			` {%s}; this.kv.put("jobs", n + 1) })`, g.block(p.beside()))
	case !p.inSection && !p.inFacet && p.depth < maxDepth && g.oneIn(8):
		return g.write(p, `await this.peer.callBack("Program", "%s")`, g.method(p.beside()))
	}
	return g.write(p, g.pick(`await sleep($delay)`, `await scheduler.wait($delay)`,
		`await this.storage.sync()`,
		`await new Promise((resolve) => { let n = 0; const id = setInterval(() => {`+
			` this.kv.put($key, [++n]); if (n === 2) resolve(clearInterval(id)) }, 1) })`,
		`{ const id = setTimeout(() => this.note($lane, "late"), 0); clearTimeout(id) } await sleep(1)`,
		`this.note($lane, await this.peer.push($lane, $new))`,
		`this.note($lane, await this.peer.push($lane, $new))`,
		`await this.peer.fail("e$new").catch((error) => this.noteError($lane, error))`,
		`this.note($lane, await (await this.peer.fetch("http://peer/",`+
			` { method: "POST", body: "$new" })).text())`))
}

// background returns a statement whose block runs in a new lane, perhaps after the event.
func (g *generator) background(p place) (string, block) {
	p = place{lane: g.unique(), depth: p.depth, isRacing: true, mayLeave: true}
	return fmt.Sprintf(`this.later(sleep($delay).then(() => this.guard(%d, async () => {%%s})))`,
		p.lane), g.block(p)
}

func (g *generator) syncNesting(p place) statement {
	p.isSync = true
	return g.write(p, g.pick(`this.storage.transactionSync(() => {%s})`,
		`try { this.storage.transactionSync(() => {%s}) } catch (e) { this.noteError($lane, e) }`),
		g.block(p))
}

// counters read a number, run a block, and write the next number.
var counters = []string{
	`{ const n = await $store.get("count") ?? 0; {%s}; await $store.put("count", n + 1) }`,
	`{ const n = this.count; {%s}; this.count = n + 1 }`,
	`{ const [row] = this.sql.exec("SELECT value FROM items WHERE lane = -1"); {%s};` +
		` this.sql.exec("REPLACE INTO items VALUES (-1, 0, ?)", (row?.value ?? 0) + 1) }`,
}

// nesting returns a statement with blocks, which opens the input gate only if those do.
func (g *generator) nesting(p place) statement {
	switch g.IntN(10) {
	case 0, 1:
		return g.write(p, g.pick(counters...), g.block(p.closed()))
	case 2:
		return g.write(p, `await this.guard($lane, async () => {%s})`, g.block(p))
	case 3:
		p.isMirrored = true
		return g.write(p, `await Promise.all([1, 2].map((i) => this.guard($lane, async () => {`+
			` this.note($lane, i);%s})))`, g.block(p.beside().closed()))
	case 4:
		text, blocks := g.chain(p)
		if p.mayLeave && !p.inSection && g.oneIn(2) {
			return g.write(p, `this.later(`+text+`)`, blocks...)
		}
		return g.write(p, `{ const chain = `+text+`; try {%s} finally { await chain } }`,
			append(blocks, g.block(p))...)
	case 5:
		return g.write(p, `{ const rows = this.sql.exec("VALUES (1), (2), (3)")`+g.pick("", ".raw()")+
			`, { clearings } = this; for (const row of rows) { this.note($lane, row); break } {%s};`+
			` if (clearings === this.clearings) this.note($lane, [...rows]) }`, g.block(p))
	}
	if p.mayLeave && p.isRacing && !p.inSection && g.oneIn(4) { // work that outlasts its section
		text, body := g.background(p)
		return g.write(p, `await this.`+g.pick("storage.transaction", "ctx.blockConcurrencyWhile")+
			`(() => { `+text+` })`, body)
	}
	text, body := g.section(p)
	return g.write(p, `this.note($lane, await `+text+`)`, body)
}

// section returns an expression that begins a critical section.
func (g *generator) section(p place) (string, block) {
	p.isClosed, p.inSection = false, true
	switch {
	case g.oneIn(6):
		// For a while after a rollback, workerd loses new alarms, and keeps writes despite a reset.
		before, after := p, p.beside()
		before.inTx = true
		after.inTx = false
		after.sparesAlarm = true
		return `this.storage.transaction(async (txn) => {%s})`, block{statements: []statement{
			{`{%s} txn.rollback(); {%s}`, []block{g.block(before), g.block(after)}}}}
	case g.oneIn(2):
		p.inTx = true
		return `this.storage.transaction(async (txn) => { {%s} ` +
			g.pick(`return $new`, `return $new`, `txn.rollback()`) + ` })`, g.block(p)
	case p.mayReset && g.oneIn(2): // an exception resets the object
		return `this.ctx.blockConcurrencyWhile(async () => { {%s} return $new })`, g.block(p)
	}
	return `this.ctx.blockConcurrencyWhile(() => this.guard($lane, async () => {%s}))`, g.block(p)
}

// chain returns an expression that begins a critical section, and continues after it.
func (g *generator) chain(p place) (string, []block) {
	p = p.beside().closed()
	p.sparesAlarm = p.sparesAlarm || p.usesFacets // deleteAll would race with the calls of facets
	text, body := g.section(p)
	return text + `.then(async () => {%s}).catch((error) => this.noteError($lane, error))`,
		[]block{body, g.block(p)}
}

// fork returns a statement whose branches each begin in a callback of their own.
func (g *generator) fork(p place) statement {
	p = p.beside()
	if g.oneIn(2) {
		text, blocks := g.repeat(`sleep($each).then(() => this.guard($lane, async () => {%s}))`,
			func(int) block { return g.block(p.closed()) })
		for range blocks {
			text = strings.Replace(text, "$each", g.pick("0", "0", "10", "20"), 1)
		}
		return g.write(p, `await Promise.all([`+text+`])`, blocks...)
	}

	p.isRacing = true
	var branches block
	for range 2 + g.IntN(3) {
		p.lane = g.unique()
		begin := g.pick(`sleep($delay)`, `sleep(1)`, `this.peer.push($lane, $new)`)
		body := g.block(p)
		if g.oneIn(2) {
			body = block{statements: []statement{g.write(p, g.pick(counters...), g.block(p.closed()))}}
		}
		branches.statements = append(branches.statements,
			g.write(p, begin+`.then(() => this.guard($lane, async () => {%s})),`, body))
	}
	// A reset discards the writes of its callback, which must not be that of a racing branch.
	return g.write(p, `await Promise.all([%s]); await sleep(0)`, branches)
}
