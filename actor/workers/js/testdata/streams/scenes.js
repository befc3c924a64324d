// The kinds of random programs.
import stream from "node:stream"
import consumers from "node:stream/consumers"
import promises from "node:stream/promises"
import { Program } from "./program.js"
import { act, drain, facts, feed, make, observe, signal } from "./streams.js"

const { Duplex, Readable, Writable } = stream

const times = (n, f) => Array.from({ length: n }, f)
const middle = (p, fixed) =>
  make(p, p.pick("Transform", "Transform", "PassThrough", "Duplex"), fixed)

function meddle(p, most) {
  p.meddles = p.chance(0.4)
  times(p.below(most), () => p.sometime(() => p.streams.length && act(p)))
}

/** Uses both sides of a stream as they are meant. */
function use(p, s) {
  if (s.writable) p.sometime(() => feed(p, s))
  if (s.readable) p.sometime(() => drain(p, s))
}

/** Programs without promises. */
const withCallbacks = {
  chaos(p) {
    times(1 + p.below(3), () => make(p))
    meddle(p, 30)
  },
  single(p) {
    use(p, make(p))
    meddle(p, 4)
  },
  pipes(p) {
    const all = [make(p, "Readable"), ...times(p.below(3), () => middle(p)), make(p, "Writable")]
    all.reduce((from, to) => from.pipe(to))
    if (p.chance(0.4)) all[0].pipe(make(p, "Writable"))
    meddle(p, 4)
  },
  pipeline(p) {
    // A stream that is not readable would be iterated, with promises.
    const all = [make(p, "Readable"), ...times(p.below(3), () => middle(p, { readable: true })),
      make(p, p.pick("Writable", "Writable", "Transform"))]
    p.sometime(() => p.attempt("pipeline", () => stream.pipeline(all, p.logger("piped"))))
    if (all.at(-1).read) drain(p, all.at(-1))
    meddle(p, 3)
  },
  compose(p) {
    const all = [make(p, p.pick("Readable", "Transform")), ...times(p.below(2), () => middle(p)),
      make(p, p.pick("Writable", "Transform"))]
    use(p, observe(p, stream.compose(...all)))
    meddle(p, 2)
  },
  joined(p) {
    const readable = make(p, "Readable"), writable = make(p, "Writable")
    use(p, observe(p, Duplex.from(p.pick(readable, writable, { readable, writable }))))
    meddle(p, 2)
  },
  pair(p) {
    const pair = stream.duplexPair({ objectMode: p.objects, highWaterMark: p.pick(1, 4, 16) })
    for (const side of pair) use(p, observe(p, side))
    meddle(p, 3)
  },
  wrapped(p) {
    use(p, observe(p, new Readable({ objectMode: p.objects }).wrap(make(p, "Readable"))))
    meddle(p, 2)
  },
}

function* chunks(p) {
  try {
    for (let left = p.below(7); left > 0; left--) {
      if (p.chance(p.faults)) throw p.error()
      yield p.chunk()
    }
  } finally {
    p.log("generator ended")
  }
}

async function* slowChunks(p) {
  for (const chunk of chunks(p)) {
    await p.pause()
    yield chunk
  }
}

const iterable = (p) => p.pick(chunks, slowChunks, () => times(p.below(5), () => p.chunk()))(p)

const source = (p) => p.chance(0.5) ? make(p, "Readable")
  : observe(p, Readable.from(iterable(p), { objectMode: p.objects }))

/** Returns an async function that logs its argument, and may fail. */
const visitor = (p, name, result) => async (value) => {
  p.log(name, value)
  await p.pause()
  if (p.chance(p.faults)) throw p.error()
  return result(value)
}

const open = (from) => (from[Symbol.asyncIterator] ?? from[Symbol.iterator]).call(from)

// These loops are written out: a bundle has `for await` in a form that takes more microtasks.
async function consume(p, from) {
  const iterator = open(from), visit = visitor(p, "saw", () => p.chance(0.1))
  for (let next; !(next = await iterator.next()).done;) {
    if (await visit(next.value).catch(() => true)) return void await iterator.return?.()
  }
  return undefined
}

const passer = (p) => async function* (from) {
  const iterator = open(from), visit = visitor(p, "passed", (value) => value)
  try {
    for (let next; !(next = await iterator.next()).done;) yield await visit(next.value)
  } finally {
    await iterator.return?.()
  }
}

const operators = {
  map: (p) => [visitor(p, "map", (value) => [value]), { concurrency: p.pick(1, 1, 2, 3) }],
  filter: (p) => [visitor(p, "filter", () => p.chance(0.6))],
  flatMap: (p) => [visitor(p, "flatMap", (value) => [value, value])],
  drop: (p) => [p.below(3)],
  take: (p) => [p.below(4)],
}

const reductions = {
  toArray: (p) => [{ signal: p.chance(p.faults) ? signal(p) : undefined }],
  forEach: (p) => [visitor(p, "forEach", () => {})],
  some: (p) => [visitor(p, "some", () => p.chance(0.2))],
  every: (p) => [visitor(p, "every", () => p.chance(0.8))],
  find: (p) => [visitor(p, "find", () => p.chance(0.2))],
  reduce: (p) => [visitor(p, "reduce", (sum) => [sum]), ...p.pick([], [0])],
}

function callOne(p, s, methods) {
  const name = p.pick(...Object.keys(methods))
  p.log(name)
  return s[name](...methods[name](p))
}

/** Programs in which promises and ticks mix. */
const withPromises = {
  from(p) {
    use(p, source(p))
    meddle(p, 3)
  },
  iteration(p) {
    const s = source(p)
    p.settle("loop", consume(p, p.chance(0.7) ? s : s.iterator({ destroyOnReturn: false })))
    p.settle("finished", promises.finished(s))
    meddle(p, 2)
  },
  operators(p) {
    let s = source(p)
    times(p.below(3), () => { s = observe(p, callOne(p, s, operators)) })
    p.settle("result", callOne(p, s, reductions))
  },
  stages(p) {
    const first = p.pick(source, iterable, () => () => slowChunks(p))(p)
    const others = times(p.below(3), () => p.pick(middle, passer)(p))
    const last = p.chance(0.6) ? make(p, "Writable") : (from) => consume(p, from)
    const options = { end: p.chance(0.9), signal: p.chance(p.faults) ? signal(p) : undefined }
    p.settle("piped", promises.pipeline(first, ...others, last, options))
  },
  functions(p) {
    const made = p.pick(() => Duplex.from(passer(p)), () => Duplex.from((s) => consume(p, s)),
      () => Duplex.from(iterable(p)), () => stream.compose(middle(p), passer(p)),
      () => source(p).compose(passer(p)))
    use(p, observe(p, made()))
  },
}

/**
 * Programs that choose everything in advance, and log what must not depend on the order of ticks
 * and microtasks. A failure loses the data that is on its way, so only the error counts then.
 */
const withOutcomes = {
  events(p) {
    const all = times(p.below(9), (_, i) => i), error = p.fault(), got = [], seen = []
    const options = () => ({ objectMode: true, highWaterMark: p.pick(1, 2, 16) })
    const waiter = () => p.pick((done) => done(), (done) => queueMicrotask(done),
      (done) => p.tasks.push(done))
    const double = (wait) => new stream.Transform({ ...options(),
      transform: (n, _, done) => wait(() => done(null, 2 * n)) })
    const waitForItem = waiter(), waitForWrite = waiter()

    let from = Readable.from((async function* () {
      for (const n of all) yield new Promise((resolve) => waitForItem(() => resolve(n)))
      if (error) throw error
    })(), options())
    if (p.chance(0.5)) from = from.map(async (n) => n + 1, { concurrency: p.pick(1, 3) })
    const stages = [from, ...times(p.below(3), () => double(waiter())), new Writable(
      { ...options(), write: (n, _, done) => waitForWrite(done, got.push(n)) })]
    stages.forEach((s, i) => {
      seen[i] = []
      for (const name of ["end", "error", "close"]) s.on(name, () => seen[i].push(name))
    })

    const piped = promises.pipeline(stages).then(() => got, (cause) => cause)
    piped.then((outcome) => p.tasks.push(() => p.log("piped", outcome, seen)))
  },
  web(p) {
    const all = times(p.below(9), (_, i) => p.objects ? i : `é${i}`), error = p.fault(), got = []
    const options = { objectMode: p.objects, highWaterMark: p.pick(1, 2, 16) }
    const slow = p.chance(0.5), wait = (done) => slow ? p.tasks.push(done) : done()
    const from = Readable.from((function* () {
      yield* all
      if (error) throw error
    })(), options)
    const through = new stream.PassThrough(options)
    const to = new Writable({ ...options, write: (chunk, _, done) => wait(done, got.push(chunk)) })

    const back = (Type, s) => Type.fromWeb(Type.toWeb(s), options)
    const stages = [p.pick(() => Readable.toWeb(from), () => back(Readable, from))(),
      p.pick(() => new TransformStream(), () => back(Duplex, through), () => through)(),
      p.pick(() => Writable.toWeb(to), () => back(Writable, to), () => to)()]
    for (const s of [from, through, to]) s.on("error", () => {})
    const read = () => p.objects ? got : consumers.text(Readable.from(got))
    p.settle("piped", promises.pipeline(stages).then(read))
  },
}

const scenes = [
  ...Object.values(withCallbacks), withCallbacks.chaos, withCallbacks.chaos, withCallbacks.single,
  withCallbacks.pipeline, ...Object.values(withPromises), withPromises.stages,
  ...Object.values(withOutcomes),
]

export const sceneOf = (seed) => scenes[seed % scenes.length]

export const mixesPromises = (seed) => sceneOf(seed).name in withPromises

/** The program that runs, for uncaught errors. */
export let current

/** Returns the lines of a program. nextTurn calls its argument in a later turn of the loop. */
export async function runProgram(seed, nextTurn) {
  const p = current = new Program(seed)
  await p.run(sceneOf(seed), nextTurn)
  for (const s of p.streams) p.log(`${s.id} at last`, facts(s))
  const hasOrder = !(sceneOf(seed).name in withOutcomes)
  return p.lines.filter((line) => hasOrder || line !== "turn undefined")
}
