// Lists what a feature test can find: the globals, their properties, and those of their prototypes.

const { getPrototypeOf } = Object
const isObject = (value) => Object(value) === value

/** Returns the objects that no global names, by the standard's names where it has any. */
function listHidden(sql) {
  const generator = getPrototypeOf(function* () {})
  const asyncGenerator = getPrototypeOf(async function* () {})
  return {
    TypedArray: getPrototypeOf(Int8Array),
    AsyncFunction: (async () => {}).constructor,
    GeneratorFunction: generator.constructor,
    AsyncGeneratorFunction: asyncGenerator.constructor,
    Generator: generator.prototype,
    AsyncGenerator: asyncGenerator.prototype,
    ArrayIterator: [].values(),
    MapIterator: new Map().values(),
    SetIterator: new Set().values(),
    StringIterator: ""[Symbol.iterator](),
    RegExpStringIterator: "".matchAll(/a/g),
    IteratorHelper: [].values().take(1),
    WrapForValidIterator: Iterator.from({ next() {} }),
    HeadersIterator: new Headers().keys(),
    FormDataIterator: new FormData().keys(),
    URLSearchParamsIterator: new URLSearchParams().keys(),
    ReadableStreamIterator: new ReadableStream().values(),
    SqlStorageCursor: sql.exec("SELECT 1"),
  }
}

/** Their many subclasses list them as <Name>, instead of repeating their properties. */
const bases = new Map([Object, Function, Error, Iterator, Event, EventTarget,
  getPrototypeOf(Int8Array)].map((type) => [type.prototype, `<${type.name}>`]))

/** Includes inherited keys, because programs do not care where a method is defined. */
function listKeys(object) {
  const keys = new Set()
  for (let o = object; o !== null; o = getPrototypeOf(o)) {
    if (o !== object && bases.has(o)) {
      if (o !== Object.prototype && o !== Function.prototype) keys.add(bases.get(o))
      break
    }
    for (const key of Reflect.ownKeys(o)) keys.add(key)
  }
  if (typeof object === "function") {
    for (const key of ["name", "length", "prototype", "arguments", "caller"]) keys.delete(key)
  }
  keys.delete("constructor")
  return [...keys].filter((key) => typeof key === "string" || isWellKnown(key))
}

const isWellKnown = (symbol) => symbol.description.startsWith("Symbol.")
const nameOf = (key) => typeof key === "string" ? key : key.description.replace("Symbol.", "@@")

/** Returns a line for each object: its path, and its keys. */
export function listProperties(sql) {
  const lines = []
  function describe(path, object) {
    const names = listKeys(object).map(nameOf).sort()
    if (names.length > 0) lines.push(`${path} ${names.join(" ")}`)
    if (path.endsWith("GlobalScope")) return // its prototype repeats globalThis
    if (typeof object === "function" && isObject(object.prototype)) {
      describe(`${path}.prototype`, object.prototype)
    }
  }
  function describeMembers(prefix, object) {
    for (const key of listKeys(object)) {
      if (typeof key !== "string") continue
      const value = object[key]
      if (isObject(value) && value !== globalThis) describe(prefix + key, value)
    }
  }

  const hidden = listHidden(sql)
  describe("globalThis", globalThis)
  describeMembers("", globalThis)
  describeMembers("", hidden)
  for (const name of ["Intl", "Temporal", "WebAssembly"]) {
    if (globalThis[name]) describeMembers(`${name}.`, globalThis[name])
  }
  return lines.sort().join("\n") + "\n"
}
