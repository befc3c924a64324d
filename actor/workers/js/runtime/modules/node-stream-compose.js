// stream.compose.
import { wrongValue } from "./node-errors.js"
import { ignore } from "./node-stream-base.js"
import { Duplex } from "./node-stream-duplex.js"
import { aborted, missingArgument } from "./node-stream-errors.js"
import { finished } from "./node-stream-finished.js"
import { Bridge, toDuplex } from "./node-stream-from.js"
import * as kinds from "./node-stream-kinds.js"
import { destroyAny } from "./node-stream-life.js"
import { pipeline } from "./node-stream-pipeline.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** @type {Fn} */
const gives = (s) => Boolean(kinds.isReadable(s) || kinds.isWebReadable(s) || kinds.isWebPair(s))
/** @type {Fn} */
const takes = (s) => Boolean(kinds.isWritable(s) || kinds.isWebWritable(s) || kinds.isWebPair(s))

/** @param {Bridge} bridge @param {WritableStream} web */
function writeToWeb(bridge, web) {
  const writer = web.getWriter()
  Object.assign(bridge.duplex, /** @type {Record<string, Fn>} */ ({
    _write(chunk, _, done) {
      writer.ready.then(() => {
        writer.write(chunk).catch(ignore) // the pipeline reports it
        done()
      }, done)
    },
    _final(done) {
      writer.ready.then(() => {
        writer.close().catch(ignore)
        bridge.waiting.finish = done
      }, done)
    },
  }))
}

/** @param {any} duplex @param {ReadableStream} web */
function readFromWeb(duplex, web) {
  const reader = web.getReader()
  duplex._read = () => reader.read().then(({ done, value }) => duplex.push(done ? null : value),
    ignore) // the pipeline reports it
}

/** Returns the stages, with streams in place of functions at both ends. @param {any[]} given */
function prepare(given) {
  const last = given.length - 1
  return given.map((original, i) => {
    const isEnd = i === 0 || i === last
    const stage = isEnd && kinds.isFunction(original) ? toDuplex(original) : original
    if (!kinds.isNodeStream(stage) && !kinds.isWebStream(stage)) return stage
    if (i < last && !gives(stage)) throw wrongValue(`streams[${i}]`, original, "must be readable")
    if (i > 0 && !takes(stage)) throw wrongValue(`streams[${i}]`, original, "must be writable")
    return stage
  })
}

/** Returns one Duplex for a pipeline. @type {Fn} */
export function compose(...given) {
  if (given.length === 0) throw missingArgument("streams")
  if (given.length === 1) return toDuplex(given[0])

  const stages = prepare(given), [head] = stages
  const tail = pipeline(stages, (/** @type {unknown} */ error) => {
    bridge.settle(error)
    if (!readable && !writable) duplex.destroy()
  })
  const writable = takes(head), readable = gives(tail)
  const duplex = new Duplex({ writable, readable, writableObjectMode: head?.writableObjectMode,
    readableObjectMode: tail?.readableObjectMode })
  const bridge = new Bridge(duplex), output = kinds.isWebPair(tail) ? tail.readable : tail

  if (writable) {
    if (kinds.isNodeStream(head)) bridge.writeTo(head, null)
    else writeToWeb(bridge, kinds.isWebPair(head) ? head.writable : head)
    finished(output, () => bridge.wake("finish"))
  }
  if (readable && kinds.isNodeStream(tail)) bridge.readFrom(tail)
  else if (readable) readFromWeb(duplex, output)

  duplex._destroy = (/** @type {unknown} */ error, /** @type {Fn} */ done) => {
    bridge.waiting = {}
    if (!bridge.isOver) error ||= aborted()
    if (kinds.isNodeStream(tail)) destroyAny(tail, error)
    if (bridge.isOver) done(error)
    else bridge.waiting.close = done
  }
  return duplex
}
