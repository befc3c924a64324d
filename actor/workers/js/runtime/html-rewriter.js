// HTMLRewriter. Go parses, matches and writes: see internal/rewrite.
import { chunkBytes, sourceOf } from "./body.js"
import { flags } from "./flags.js"
import { host } from "./host.js"
import { Comment, Doctype, DocumentEnd, Element, EndTag, Text } from "./html-tokens.js"
import { Response, responseHead } from "./response.js"
import { defer, ignore } from "./streams-promise.js"
import { allowByob, ReadableStream } from "./streams-readable.js"
import { INTERNAL, badArgument, expose, isObject } from "./webidl.js"

/** The names of handlers and their tokens, in the order of kind in scan.go. */
const NAMES = ["element", "comments", "text", "doctype", "end"]
const TOKENS = [Element, Comment, Text, Doctype, DocumentEnd]

/** See action in rewriter.go. */
const CALL_RULE = 0, CALL_END_TAG = 1, INSERT_STREAM = 2, GIVE_INPUT = 4, FINISH = 5

/** The most input that crosses at once, and how much output is made before anybody reads it. */
const PIECE = 64 << 10

const NO_BYTES = new Uint8Array()

/** @typedef {{ kind: number, selector: string | null, handler: Function, self: object }} Rule */

/** Reads a stream in pieces of a bounded size. */
class Pieces {
  #reader
  #shared
  /** @type {Uint8Array} */
  #rest = NO_BYTES

  /** @param {ReadableStream} stream @param {boolean} shared its source may fill a buffer again */
  constructor(stream, shared) {
    this.#reader = stream.getReader()
    this.#shared = shared
  }

  /** @param {Response} response which has a body */
  static takeBody(response) {
    const source = /** @type {import("./body.js").Source} */ (sourceOf(response)).move()
    return new Pieces(source.open(), source.whole === null)
  }

  /** Returns no bytes at the end. */
  async read() {
    while (this.#rest.length === 0) {
      const { value, done } = await this.#reader.read()
      if (done) return NO_BYTES
      this.#rest = this.#shared ? new Uint8Array(chunkBytes(value)) : value
    }
    const piece = this.#rest.subarray(0, PIECE)
    this.#rest = this.#rest.length > PIECE ? this.#rest.subarray(PIECE) : NO_BYTES
    return piece
  }

  /** @param {unknown} reason */
  cancel(reason) {
    this.#reader.cancel(reason).catch(ignore)
  }
}

/** Moves one body through a rewriter. */
export class Rewriting {
  /** By the depth of their elements. @type {Map<number, Function>} */
  endTagHandlers = new Map()
  #rules
  #input
  /** The streams that handlers have given as content. @type {Map<number, Pieces>} */
  #contents = new Map()
  #numbers = 0
  /** @type {any} */
  #controller
  /** @type {import("./streams-promise.js").Deferred | undefined} */
  #demand
  #stopped = false

  /** @param {Rule[]} rules @param {Response} response @param {string} charset */
  constructor(rules, response, charset) {
    this.#rules = rules
    this.native = host.openRewriter(charset, rules.map((rule) => [rule.kind, rule.selector]),
      !!flags.html_rewriter_treats_esi_include_as_void_tag)
    this.#input = Pieces.takeBody(response)
    this.output = new ReadableStream({
      start: (/** @type {any} */ controller) => { this.#controller = controller },
      pull: () => this.#demand?.resolve(),
      cancel: (/** @type {unknown} */ reason) => this.#stop(reason),
    }, { highWaterMark: PIECE, size: (/** @type {Uint8Array} */ chunk) => chunk.length })
    allowByob(this.output)
    this.#run()
  }

  /** Returns content as it crosses: a text, or the number of a stream. @param {any} content */
  keepContent(content) {
    if (typeof content === "string") return content
    const isStream = content instanceof ReadableStream
    if (!isStream && !responseHead(content)) return `${content}`
    if (!isStream && sourceOf(content) === null) return ""
    const pieces = isStream ? new Pieces(content, true) : Pieces.takeBody(content)
    if (this.#stopped) pieces.cancel(undefined)
    this.#contents.set(++this.#numbers, pieces)
    return this.#numbers
  }

  async #run() {
    try {
      while (!this.#stopped) {
        const next = host.advanceHTML(this.native), waiting = this.#act(next & 7, next >> 3)
        if (waiting) await waiting
      }
    } catch (error) {
      this.#controller.error(error)
      this.#stop(error)
    }
    host.closeRewriter(this.native)
  }

  /** @param {number} action @param {number} number */
  #act(action, number) {
    switch (action) {
      case CALL_RULE: {
        const { kind, handler, self } = this.#rules[number]
        return this.#call(handler, self, TOKENS[kind])
      }
      case CALL_END_TAG: {
        const handler = /** @type {Function} */ (this.endTagHandlers.get(number))
        this.endTagHandlers.delete(number)
        return this.#call(handler, undefined, EndTag)
      }
      case INSERT_STREAM:
        return this.#insert(number)
      case GIVE_INPUT:
        return this.#copyPiece(this.#input, host.writeHTML)
      case FINISH:
        this.#flush()
        if (!this.#stopped) this.#controller.close()
        return this.#stop(undefined)
      default:
        return this.#deliver()
    }
  }

  /**
   * @param {Function} handler @param {unknown} self
   * @param {typeof TOKENS[number] | typeof EndTag} Type
   */
  #call(handler, self, Type) {
    /** @type {import("./html-tokens.js").Visit} */
    const visit = { rewriting: this, changes: 0 }
    let waiting
    try {
      const result = Reflect.apply(handler, self, [new Type(INTERNAL, visit)])
      if (typeof result?.then === "function") waiting = this.#awaitHandler(result, visit)
    } finally {
      if (!waiting) visit.rewriting = null
    }
    return waiting
  }

  /**
   * What precedes the token leaves while its handler waits. Many async handlers never do, and a
   * chunk for each of them would be costly.
   * @param {PromiseLike<unknown>} result @param {import("./html-tokens.js").Visit} visit
   */
  async #awaitHandler(result, visit) {
    const promise = Promise.resolve(result), end = () => { visit.rewriting = null }
    promise.then(end, end)
    await undefined
    if (visit.rewriting) await this.#deliver()
    await promise
  }

  /** @param {number} number */
  async #insert(number) {
    const pieces = /** @type {Pieces} */ (this.#contents.get(number))
    while (await this.#copyPiece(pieces, host.insertHTML));
    this.#contents.delete(number)
  }

  /**
   * Delivers the output first, since the source may stall. Reports whether more may follow.
   * @param {Pieces} from @param {typeof host.writeHTML} write
   */
  async #copyPiece(from, write) {
    await this.#deliver()
    const piece = await from.read()
    if (!this.#stopped) write(this.native, piece, piece.length === 0)
    return !this.#stopped && piece.length > 0
  }

  #flush() {
    const bytes = new Uint8Array(host.takeHTML(this.native))
    if (bytes.length > 0 && !this.#stopped) this.#controller.enqueue(bytes)
  }

  /** Flushes, and waits until the reader wants more. */
  #deliver() {
    this.#flush()
    if (this.#stopped || this.#controller.desiredSize > 0) return undefined
    return (this.#demand = defer()).promise
  }

  /** Also cancels the contents that were never written. @param {unknown} reason */
  #stop(reason) {
    this.#stopped = true
    this.#demand?.resolve()
    for (const pieces of [this.#input, ...this.#contents.values()]) pieces.cancel(reason)
    this.#contents.clear()
  }
}

/** @param {Response} response */
function findCharset(response) {
  const match = /;\s*charset=(?:"([^"]*)"|([^;\s]+))/i
    .exec(response.headers.get("content-type") ?? "")
  return match?.[1] || match?.[2] || "utf-8"
}

export class HTMLRewriter {
  /** @type {Rule[]} */
  #rules = []

  /** @param {string} selector @param {unknown} handlers */
  on(selector, handlers) {
    selector = `${selector}`
    if (!isObject(handlers)) throw badArgument("HTMLRewriter", "on", 2, "ElementContentHandlers")
    host.checkSelector(selector)
    return this.#add(selector, handlers, "ElementContentHandlers", [0, 1, 2])
  }

  /** @param {unknown} handlers */
  onDocument(handlers = {}) {
    if (!isObject(handlers)) {
      throw badArgument("HTMLRewriter", "onDocument", 1, "DocumentContentHandlers")
    }
    return this.#add(null, handlers, "DocumentContentHandlers", [3, 1, 2, 4])
  }

  /** @param {Response} response */
  transform(response) {
    const head = responseHead(response)
    if (!head) throw badArgument("HTMLRewriter", "transform", 1, "Response")
    if (head.status === 0) throw new TypeError("HTMLRewriter cannot transform an error response")
    if (sourceOf(response) === null) return response
    const { output } = new Rewriting([...this.#rules], response, findCharset(response))
    return new Response(output, response)
  }

  /**
   * @param {string | null} selector @param {Record<string, unknown>} self
   * @param {string} type @param {number[]} kinds
   */
  #add(selector, self, type, kinds) {
    this.#rules.push(...kinds.flatMap((kind) => {
      const handler = self[NAMES[kind]]
      if (handler === undefined) return []
      if (typeof handler === "function") return { kind, selector, handler, self }
      throw new TypeError(`Incorrect type for the '${NAMES[kind]}' field on '${type}': the ` +
        "provided value is not of type 'function'.")
    }))
    return this
  }
}

expose(HTMLRewriter)
