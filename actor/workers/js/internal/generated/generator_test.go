package generated

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

type generator struct {
	*rand.Rand
	numbers int // the values, errors and lanes so far
}

func generate(seed int) program {
	g := &generator{Rand: rand.New(rand.NewPCG(uint64(seed), 0))}
	var rounds block
	for range 1 + g.IntN(3) {
		rounds.statements = append(rounds.statements, g.round())
	}
	constructor, handler := g.constructor(), g.handler()
	if g.oneIn(3) {
		for range 1 + g.IntN(3) {
			rounds.statements = append(rounds.statements, g.facetRound())
		}
	}
	return program{blocks: []block{constructor, handler, rounds}}
}

// unique returns a number that the program does not have yet.
func (g *generator) unique() int {
	g.numbers++
	return g.numbers
}

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generator) pick(texts ...string) string { return texts[g.IntN(len(texts))] }

// write returns a statement. In its text, $lane and $store stand for those of the place; $key,
// $id and $delay for small random ones, the same throughout; and each $new for a unique number.
func (g *generator) write(p place, text string, blocks ...block) statement {
	text = strings.NewReplacer("$lane", fmt.Sprint(p.lane), "$store", p.store(),
		"$key", fmt.Sprintf(`"%d/%s"`, p.lane, g.pick("a", "b", "c")),
		"$id", g.pick("1", "2", "3"), "$delay", g.pick("0", "1", "5")).Replace(text)
	if p.isMirrored {
		text = strings.ReplaceAll(text, "INSERT INTO", "INSERT OR IGNORE INTO")
	}
	for strings.Contains(text, "$new") {
		text = strings.Replace(text, "$new", fmt.Sprint(g.unique()), 1)
	}
	return statement{text, blocks}
}

// constructor finishes all its work before the first event, however much it leaves unawaited.
func (g *generator) constructor() block {
	// In workerd, a constructor that moves the alarm races with the handler.
	p := place{depth: 1, isClosed: true, sparesAlarm: true}
	var b block
	add := func(text string, blocks ...block) {
		b.statements = append(b.statements, g.write(p, text, blocks...))
	}

	var pragmas block
	if g.oneIn(4) {
		pragmas.statements = []statement{{text: `this.sql.exec("PRAGMA foreign_keys = OFF")`}}
	}
	add(`{%s} this.createTables()`, pragmas)
	if g.oneIn(10) { // the caller's first call fails
		add(`this.ctx.blockConcurrencyWhile(async () => {` +
			` if (await this.peer.isFirst()) { this.kv.put("lost", 1); throw new Error("e$new") } })`)
	}
	if g.oneIn(3) {
		add(`this.ctx.blockConcurrencyWhile(() => this.storage.get("count"))` +
			`.then((n) => { this.count = n ?? 0 })`)
	}
	if g.oneIn(3) {
		add(`this.ctx.blockConcurrencyWhile(async () => {` +
			` if (await this.storage.getAlarm() === null) this.setAlarm(this.storage, FAR + $new) })`)
	}
	if g.oneIn(3) {
		text, blocks := g.chain(p)
		add(text, blocks...)
	}
	if g.oneIn(3) {
		add(`this.guard($lane, async () => {%s})`, g.block(p))
	}
	return b
}

// handler may fail in its first attempt. The retry must succeed, or the alarm would outlast its
// round.
func (g *generator) handler() block {
	p := place{depth: 1, inHandler: true}
	var b block
	if g.oneIn(2) {
		b.statements = append(b.statements, g.write(p, `await this.guard($lane, async () => {%s})`,
			g.block(p)))
	}
	if g.oneIn(3) {
		b.statements = append(b.statements, g.write(p, `if (isFirst) `+
			g.pick(`throw new Error("e$new")`, `await this.reset()`)))
	}
	return b
}

func (g *generator) method(p place) block {
	b := g.block(p)
	b.isMethod = true
	return b
}

// round returns a statement of the caller. The object is quiet before and after it.
func (g *generator) round() statement {
	const finish = `; await caller.finish()`
	call := g.pick(`caller.box().%s()`, `caller.box().%s()`, `caller.request("%s")`)
	switch g.IntN(12) {
	case 0, 1:
		return g.write(place{}, `await caller.gather(`+call+`)`+finish,
			g.method(place{mayReset: true}))
	case 2, 3:
		return g.write(place{}, `await caller.gather(`+call+`)`+finish,
			g.method(place{mayLeave: true}))
	case 8: // a reset ends another call, and the next call wakes a new instance
		body := func(text string) block {
			return block{[]statement{g.write(place{}, text, g.block(place{depth: 1}.closed()))}, true}
		}
		return g.write(place{}, `{ const box = caller.box(); await caller.gather(box.%s(), box.%s()) }`+
			`; await caller.gather(`+call+`)`+finish,
			body(`await this.guard(0, async () => {%s}); await sleep(20_000)`),
			body(`await this.storage.sync(); await this.guard(0, async () => {%s}); this.ctx.abort("e$new")`),
			g.method(place{depth: 1}))
	case 4, 5, 9: // callers that race
		calls, methods := g.repeat(call, func(i int) block {
			lane := min(i, 1) * g.unique() // the first has the data of earlier rounds
			return g.method(place{lane: lane, depth: 1, isRacing: true, mayLeave: true})
		})
		return g.write(place{}, `await caller.gather(`+calls+`)`+finish, methods...)
	case 6, 7: // calls of one stub, which arrive in order, and may then wait equally long
		text := g.pick(`{%s}`, `await sleep(2); {%s}`)
		calls, methods := g.repeat(`box.%s()`, func(int) block {
			body := g.block(place{depth: 1, isClosed: true})
			return block{[]statement{{text, []block{body}}}, true}
		})
		return g.write(place{}, `{ const box = caller.box(); await caller.gather(`+calls+`) }`+finish,
			methods...)
	}
	return g.write(place{}, `await caller.gather(caller.box().arm(`+g.pick("true", "false")+
		`)); await caller.awaitAlarm()`+finish)
}

// repeat returns a list of two to four copies of a text, and a block for each.
func (g *generator) repeat(text string, next func(i int) block) (list string, blocks []block) {
	var texts []string
	for i := range 2 + g.IntN(3) {
		texts = append(texts, text)
		blocks = append(blocks, next(i))
	}
	return strings.Join(texts, ", "), blocks
}
