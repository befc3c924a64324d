//go:build slow

package workerstest

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// drawnValues stores random values, each beside the JSON that docs/formats.md promises for it.
const drawnValues = `import { DurableObject } from "cloudflare:workers"

function reference(v, open = []) {
  if (typeof v === "bigint") return Number(v)
  if (typeof v === "string") return v.toWellFormed()
  if (Object(v) !== v) return v ?? null
  if (open.includes(v)) return null
  const inner = (item) => reference(item, [...open, v])
  if (v instanceof Date) return v.toJSON()
  if (v instanceof RegExp) return String(v)
  if (v instanceof Number || v instanceof String || v instanceof BigInt) return inner(v.valueOf())
  if (v instanceof ArrayBuffer) return inner(new Uint8Array(v))
  if (v instanceof DataView) return inner(new Uint8Array(v.buffer, v.byteOffset, v.byteLength))
  if (v instanceof Uint8Array) return btoa(String.fromCharCode(...v))
  if (v instanceof Error) return inner({ name: v.name, message: v.message, ...v })
  if (Symbol.iterator in v) return Array.from(v, inner)
  return Object.fromEntries(Object.entries(v).map(inner))
}

let seed, made
const random = (n) => (seed = seed * 48271 % 2147483647) % n
const pick = (list) => list[random(list.length)]
const text = () => pick(["", "a", "2", "__proto__", "x\ud800", "ü😀", '{"$\\\n', "$raw"])
const keep = (v) => (made.push(v), v)
const views = [Uint8Array, Int8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array,
  Uint32Array, Float16Array, Float32Array, Float64Array, BigInt64Array, BigUint64Array, DataView]
const buffer = () => made.findLast((v) => v instanceof ArrayBuffer && random(2)) ??
  keep(Uint8Array.from({ length: 24 }, () => random(256)).buffer)
const put = (on, value) =>
  Object.defineProperty(on, text(), { value, enumerable: true, configurable: true })

function draw(depth) {
  const fill = (v, add) => {
    keep(v)
    for (let n = random(5); n > 0; n--) add(v, draw(depth + 1))
    return v
  }
  return pick([
    text, buffer, () => pick(made), () => keep(new (pick(views))(buffer(), 8 * random(2), 2)),
    () => pick([null, undefined, true, -0, NaN, -Infinity, 2 ** 53, 0.1, -1n << 70n, 1200n, -7]),
    () => keep(new Date(pick([NaN, -1, 16e11, 8e15, -8e15]))),
    () => keep(pick([/a"\//gi, Object(1), Object("s"), Object(2n), new Headers({ a: "b" })])),
    ...depth > 3 ? [] : [() => fill({}, put), () => fill([], (a, v) => a.push(v)),
      () => fill([], put), () => fill(new Set(), (s, v) => s.add(v)),
      () => fill(new Map(), (m, v) => m.set(draw(depth + 1), v)),
      () => fill(new TypeError(text()), (e, v) => e.cause = v)],
  ])()
}

export class Box extends DurableObject {
  fill(from) {
    const { kv } = this.ctx.storage
    seed = from
    for (let i = 0; i < 300; i++) {
      made = []
      const value = draw(0) ?? null
      kv.put("value" + i, value)
      kv.put("want value" + i, JSON.stringify(reference(value)))
    }

    let deep = 1
    for (let i = 0; i < 600; i++) deep = new Map([[1, deep]])
    kv.put("deep", deep)
    kv.put("exact", [2n ** 63n - 1n, 2n ** 70n])
  }
}
export default {}`

func TestPlainViewAgreesWithJavaScript(t *testing.T) {
	t.Parallel()
	dir, backup := t.TempDir(), t.TempDir()
	save(t, dir, files{"index.js": drawnValues, "wrangler.json": `{"name": "box", "main": "index.js",
		"durable_objects": {"bindings": [{"name": "BOX", "class_name": "Box"}]}}`})
	c := startCluster(t, dir, 1, false, "slow", func(o *local.Options) {
		o.Flags = append(o.Flags, "--backup", backup)
	})
	c.does("deploy")

	out := filepath.Join(t.TempDir(), "all.db")
	for seed := 1; seed <= slowtest.Pick(3, 50); seed++ {
		c.does("call", "Box/a", "fill", fmt.Sprint(seed))
		c.does("backup", "now")
		cmdtest.Run(t, "mirror", "--from", backup, "--out", out).Want(t, 0)

		pairs := queryPairs(t, out, `SELECT json(v.value), w.value ->> '$' FROM "Box._plain" AS v
			JOIN "Box._storage" AS w ON w._object = v._object AND w.key = 'want ' || v.key`)
		if len(pairs) != 300 {
			t.Fatalf("seed %d: the view has %d values", seed, len(pairs))
		}
		for _, pair := range pairs {
			var got, want any
			check(t, json.Unmarshal([]byte(pair[0]), &got))
			check(t, json.Unmarshal([]byte(pair[1]), &want))
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d:\n got %s\nwant %s", seed, pair[0], pair[1])
			}
		}
	}

	for query, want := range map[string][2]string{
		`SELECT value ->> 0, value -> 1 FROM "Box._plain" WHERE key = 'exact'`: {
			"9223372036854775807", "1180591620717411303424"},
		`SELECT json_valid(value), json_type(value) FROM "Box._plain" WHERE key = 'deep'`: {
			"1", "array"},
		`SELECT worker, export FROM _mirror_classes`: {"box", "Box"},
	} {
		if got := queryPairs(t, out, query); len(got) != 1 || got[0] != want {
			t.Errorf("%s: got %v, want %v", query, got, want)
		}
	}
}

func queryPairs(t *testing.T, path, query string) (pairs [][2]string) {
	conn, err := sqlite3.Open(path)
	check(t, err)
	defer conn.Close()
	st, _, err := conn.Prepare(query)
	check(t, err)
	defer st.Close()

	for st.Step() {
		pairs = append(pairs, [2]string{st.ColumnText(0), st.ColumnText(1)})
	}
	check(t, st.Err())
	return pairs
}
