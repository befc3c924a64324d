package generated

// A facet runs a method of the program's class, with its own storage, gates and notes. It has no
// alarm, and leaves no work behind. Code that runs beside other code gets a facet of its own.

// facetRound returns a round whose methods use facets, and then dumps those that rounds share.
func (g *generator) facetRound() statement {
	const finish = `; await caller.finish(); await caller.gather(caller.box().dumpFacets())`
	if g.oneIn(4) {
		calls, methods := g.repeat(`caller.box().%s()`, func(i int) block {
			return g.method(place{lane: min(i, 1) * g.unique(), depth: 1, isRacing: true,
				usesFacets: true})
		})
		return g.write(place{}, `await caller.gather(`+calls+`)`+finish, methods...)
	}
	return g.write(place{}, `await caller.gather(caller.box().%s())`+finish,
		g.method(place{mayReset: g.oneIn(2), usesFacets: true, sharesFacets: true}))
}

// facetStatement returns a statement that calls a facet, or ends one.
func (g *generator) facetStatement(p place) statement {
	name := `"$new"`
	if p.sharesFacets {
		name = g.pick(`"a"`, `"a"`, `"b"`)
	}

	if p.isClosed || p.isSync || p.depth >= maxDepth || g.oneIn(5) {
		return g.write(p, g.pick(`this.ctx.facets.abort(`+name+`, new Error("e$new"))`,
			`this.ctx.facets.delete(`+name+`)`))
	}

	inner := place{lane: p.lane, depth: p.depth, inFacet: true, sparesAlarm: true, mayReset: true,
		usesFacets: true, sharesFacets: true}
	return g.write(p, `await this.guard($lane, async () => this.note($lane, await this.facet(`+name+
		`).`+g.pick(`run("%s")`, `run("%s")`,
		`fetch("http://facet/%s").then((r) => r.json())`)+`))`,
		g.method(inner))
}
