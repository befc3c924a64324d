// The size of the heap, and WebAssembly, whose memory only some versions of V8 count.
import { measureFrames } from "./frames.js"
import { collect as collectAll, measureHeap, measureYoung } from "./node.js"
import { defineMethods } from "./promises.js"

const { Memory, Module } = WebAssembly, { WeakRef } = globalThis
const { construct } = Reflect

/** @type {Set<WeakRef<WebAssembly.Memory>>} */
const memories = new Set()

/** @type {WeakSet<WebAssembly.Memory>} */
const counted = new WeakSet()

// A WeakRef keeps its target until the step ends. So a loop that makes and drops instances would
// run out of memory if all of them were counted. It also needs collections, for which V8 sees no
// reason.
const MAX_ADDED = 4
let added = 0 // since the last measurement

/** @type {boolean | undefined} */
let isInHeap

/** Reports whether the size of the heap includes the memory of WebAssembly. */
function tryMemory() {
  collectAll() // or a collection could hide the growth
  const before = measureHeap(), { buffer } = new Memory({ initial: 16 })
  return measureHeap() - before >= buffer.byteLength
}

/** @param {unknown} memory */
function count(memory) {
  if (!(memory instanceof Memory) || counted.has(memory)) return
  if (++added % (2 * MAX_ADDED) === 0) collectAll()
  if (added > MAX_ADDED || (isInHeap ??= tryMemory())) return
  counted.add(memory)
  memories.add(new WeakRef(memory))
}

/**
 * Replaces a class of WebAssembly by one that shows each new object to made.
 * @param {string} name @param {(object: any) => void} made
 */
function watchClass(name, made) {
  const Class = /** @type {any} */ (WebAssembly)[name]
  /** @type {any} */
  const Watched = new Proxy(Class, {
    construct(_, args, target) {
      const object = construct(Class, args, target === Watched ? Class : target)
      made(object)
      return object
    },
  })
  defineMethods(Class.prototype, { constructor: Watched })
  defineMethods(WebAssembly, { [name]: Watched })
}

// A memory that its module does not export stays hidden. Only the process's limit bounds it.
watchClass("Memory", count)
watchClass("Instance", (instance) => Object.values(instance.exports).forEach(count))

const { Instance: WatchedInstance } = WebAssembly

// V8 would compile on another thread, and so settle the promise outside its step.
defineMethods(WebAssembly, {
  async compile(/** @type {BufferSource} */ bytes) { return new Module(bytes) },
  /** @param {any} source @param {WebAssembly.Imports} [imports] */
  async instantiate(source, imports = undefined) {
    if (source instanceof Module) return new WatchedInstance(source, imports)
    const module = new Module(source)
    return { module, instance: new WatchedInstance(module, imports) }
  },
})

// The first two need a Response of Node. The others would wait outside a step, or block one.
for (const [target, name] of /** @type {[object, string][]} */ ([
  [WebAssembly, "compileStreaming"], [WebAssembly, "instantiateStreaming"],
  [WebAssembly, "Suspending"], [WebAssembly, "promising"],
  [Atomics, "wait"], [Atomics, "waitAsync"]])) Reflect.deleteProperty(target, name)

let wasm = 0

/**
 * Measures the memories, and reports whether there are any. Node's loop must then turn before a
 * collection, because deref keeps its result until then.
 */
export function measureWasm() {
  wasm = 0
  if (memories.size === 0) return false
  for (const reference of memories) {
    const memory = reference.deref()
    if (memory === undefined) memories.delete(reference)
    else wasm += memory.buffer.byteLength
  }
  return true
}

/** By how many bytes the heap changes before its young objects are measured again. */
const GRAIN = 128 << 10

let all = 0, old = 0, young = 0, empty = 0

/**
 * Returns the bytes of the heap, and those that are resident for young objects. Young objects are
 * not a part of the heap: most are garbage, which is no instance's share.
 */
export function measure(exactly = false) {
  added = 0
  const now = measureHeap() - measureFrames()
  if (exactly || Math.abs(now - all) >= GRAIN) {
    const { used, resident } = measureYoung()
    all = now
    old = Math.max(now - used - empty, 0)
    young = resident
  }
  return [old + wasm, young]
}

export function collect() {
  collectAll()
  measureWasm()
  measure(true)
}

empty = measure(true)[0] // Node's own objects
