// Random streams of each class, and random things to do with them.
import stream from "node:stream"

const EVENTS = ["end", "finish", "close", "error", "drain", "pause", "resume", "prefinish", "pipe",
  "unpipe"]

const FACTS = `readable readableEnded readableFlowing readableLength readableAborted readableDidRead
  readableHighWaterMark readableEncoding writable writableEnded writableFinished writableLength
  writableNeedDrain writableCorked writableAborted destroyed closed errored`.split(/\s+/)

/** Returns a function that answers a callback, always at the same time or at random ones. */
function answerer(p) {
  const when = p.pick(0, 0, 1, 2, undefined)
  return (done, ...results) => p.sometime(() => {
    done(p.fault(), ...results)
    if (p.chance(p.faults / 8)) done()
  }, when)
}

function commonOptions(p, id) {
  const options = { objectMode: p.objects, highWaterMark: p.pick(undefined, 0, 1, 2, 3, 8, 16) }
  const answer = answerer(p)
  for (const name of ["autoDestroy", "emitClose", "allowHalfOpen", "decodeStrings"]) {
    if (p.chance(0.1)) options[name] = false
  }
  if (!p.objects && p.chance(0.2)) options.encoding = p.pick("utf8", "hex", "base64", "utf16le")
  if (p.chance(0.15)) options.construct = (done) => answer(done, p.log(`${id} _construct`))
  if (p.chance(0.3)) {
    options.destroy = (error, done) => {
      p.log(`${id} _destroy`, error)
      p.sometime(() => done(p.fault() ?? (p.chance(0.9) ? error : null)))
    }
  }
  if (p.chance(p.faults)) options.signal = signal(p)
  return options
}

export function signal(p) {
  const controller = new AbortController(), abort = () => controller.abort(p.error())
  p.sometime(p.chance(0.5) ? abort : () => p.later(abort))
  return controller.signal
}

function readOptions(p, id) {
  const when = p.pick(0, 0, 1, 2, undefined)
  let left = p.below(9)
  return { read(size) {
    p.log(`${id} _read`, size)
    if (p.chance(p.faults / 3)) throw p.error()
    p.sometime(() => {
      if (p.chance(p.faults)) return this.destroy(p.pick(p.error(), undefined))
      do p.log(`${id} push`, this.push(left-- > 0 ? p.chunk() : null))
      while (left >= 0 && p.chance(0.35))
      return undefined
    }, when)
  } }
}

function writeOptions(p, id) {
  const answer = answerer(p)
  const options = { write: (chunk, how, done) => answer(done, p.log(`${id} _write`, chunk, how)) }
  if (p.chance(0.3)) {
    options.writev = (all, done) =>
      answer(done, p.log(`${id} _writev`, all.map((w) => [w.chunk, w.encoding]), all.allBuffers))
  }
  if (p.chance(0.4)) options.final = (done) => answer(done, p.log(`${id} _final`))
  return options
}

function transformOptions(p, id) {
  const answer = answerer(p)
  const options = { transform(chunk, encoding, done) {
    p.log(`${id} _transform`, chunk, encoding)
    while (p.chance(0.25)) this.push(p.chunk())
    if (p.chance(p.faults / 2)) this.push(null)
    answer(done, p.pick(chunk, chunk, undefined))
  } }
  if (p.chance(0.4)) {
    options.flush = (done) => answer(done, p.pick(p.log(`${id} _flush`), p.chunk()))
  }
  if (p.chance(0.1)) options.final = (done) => answer(done, p.log(`${id} _final`))
  return options
}

const optionsOf = {
  Readable: readOptions,
  Writable: writeOptions,
  Duplex: (p, id) => ({ ...readOptions(p, id), ...writeOptions(p, id),
    readable: !p.chance(0.05), writable: !p.chance(0.05) }),
  Transform: transformOptions,
  PassThrough: () => ({}),
}

/** Logs the events of a stream, and makes it a subject of actions. */
export function observe(p, s, id = `s${p.count++}`) {
  s.id = id
  for (const name of EVENTS) {
    s.on(name, (...args) => {
      p.log(`${id} ${name}`, ...args)
      if (p.meddles && p.chance(0.05)) act(p, s)
    })
  }
  p.streams.push(s)
  return s
}

export function make(p, kind = p.pick(...Object.keys(optionsOf)), fixed = {}) {
  const id = `${kind[0]}${p.count++}`
  const options = { ...commonOptions(p, id), ...optionsOf[kind](p, id), ...fixed }
  p.log(`${id} is`, options)
  if (p.chance(0.8)) return observe(p, new stream[kind](options), id)

  function Old() { stream[kind].call(this, options) }
  Object.setPrototypeOf(Old.prototype, stream[kind].prototype)
  return observe(p, new Old(), id)
}

export const facts = (s) => [...FACTS.map((name) => s[name]), s.isPaused?.(), stream.isReadable(s),
  stream.isWritable(s), stream.isErrored(s), stream.isDisturbed(s), stream.isDestroyed(s)]

const callback = (p, s, name) => p.pick(undefined, p.logger(`${s.id} ${name} done`), s.shared ??=
  p.logger(`${s.id} shared callback`))

export const readActions = {
  data: (p, s) => s.on("data", (chunk) => {
    p.log(`${s.id} data`, chunk)
    if (p.meddles && p.chance(0.2)) act(p, s)
  }),
  readable: (p, s) => s.on("readable", () => {
    const size = p.pick(undefined, undefined, 1, 3)
    for (let chunk = 1; chunk !== null;) p.log(`${s.id} got`, chunk = s.read(size))
  }),
  onceReadable: (p, s) => s.once("readable", () => p.log(`${s.id} got`, s.read())),
  read: (p, s) => s.read(p.pick(undefined, 0, 1, 2, 5, 20)),
  pause: (p, s) => s.pause(),
  resume: (p, s) => s.resume(),
  unshift: (p, s) => s.unshift(p.chunk()),
  push: (p, s) => s.push(p.chance(0.2) ? null : p.chunk()),
  setEncoding: (p, s) => p.objects || s.setEncoding(p.pick("utf8", "hex", "latin1")),
  off: (p, s) => s.removeAllListeners(p.pick("data", "readable")),
  offOne(p, s) {
    const name = p.pick("data", "readable")
    return s.off(name, s.listeners(name)[0] ?? (() => {}))
  },
  pipe(p, s) {
    // Only to a later stream, which stands on no other: a circle would never end.
    const later = p.streams.slice(p.streams.indexOf(s) + 1)
    const to = p.pick(...later.filter((t) => t.write && !t.id.startsWith("s")), null)
    return s.pipe(to ?? make(p, "Writable"), { end: p.chance(0.85) })
  },
  unpipe: (p, s) => s.unpipe(p.pick(undefined, ...p.streams)),
}

export const writeActions = {
  write: (p, s) => s.write(p.chunk(), callback(p, s, "write")),
  writeMany: (p, s) => [1, 2, 3].map(() => writeActions.write(p, s)),
  writeText: (p, s) => s.write("6162", p.pick("hex", "latin1", "base64", "wrong")),
  writeWrong: (p, s) => s.write(p.pick(null, 5, undefined)),
  cork: (p, s) => s.cork(),
  uncork: (p, s) => s.uncork(),
  end: (p, s) => s.end(p.pick(undefined, p.chunk()), callback(p, s, "end")),
}

const commonActions = {
  facts: (p, s) => facts(s),
  destroy: (p, s) => p.chance(0.4) && s.destroy(p.pick(undefined, p.error())),
  finished(p, s) {
    const options = p.pick({}, {}, { readable: false }, { writable: false }, { error: false })
    if (p.chance(0.1)) options.signal = signal(p)
    stream.finished(s, options, p.logger(`${s.id} finished`))
  },
}

/** Does something to a stream. */
export function act(p, s = p.pick(...p.streams)) {
  if (p.fuel-- <= 0) return
  const all = { ...commonActions, ...s.read && readActions, ...s.write && writeActions }
  const name = p.pick(...Object.keys(all))
  p.attempt(`${s.id}.${name}`, () => all[name](p, s))
}

/** Writes some chunks with regard to back-pressure, and ends the stream. */
export function feed(p, s, left = p.below(8)) {
  while (left-- > 0) {
    if (!writeActions.write(p, s)) return void s.once("drain", () => feed(p, s, left))
    if (p.chance(0.3)) return p.sometime(() => feed(p, s, left))
  }
  return void writeActions.end(p, s)
}

export const drain = (p, s) => readActions[p.pick("data", "readable", "resume", "pipe")](p, s)
