// Array.fromAsync, which this QuickJS lacks.

/** Tests a value without calling it. @param {any} value */
function isConstructor(value) {
  try {
    return !!new (new Proxy(value, { construct: () => ({}) }))()
  } catch {
    return false
  }
}

/**
 * @param {any} Type the receiver, such as a subclass of Array
 * @param {any} items
 * @param {(item: unknown, index: number) => unknown} [map]
 * @param {unknown} [self]
 */
export async function fromAsync(Type, items, map, self) {
  if (map !== undefined && typeof map !== "function") throw new TypeError("not a function")
  if (!isConstructor(Type)) Type = Array
  const asyncMethod = items[Symbol.asyncIterator], method = asyncMethod ?? items[Symbol.iterator]
  const length = method == null ? Math.min(Math.max(Math.trunc(items.length) || 0, 0),
    Number.MAX_SAFE_INTEGER) : 0
  const all = method == null ? new Type(length) : new Type()
  let count = 0
  const append = (/** @type {unknown} */ value) => Object.defineProperty(all, count++,
    { value, writable: true, enumerable: true, configurable: true })
  if (method == null) {
    while (count < length) {
      const item = await items[count]
      append(map ? await map.call(self, item, count) : item)
    }
  } else {
    // The engine's `for await` would not wait for return(), and would call it at the end too.
    const iterator = Reflect.apply(method, items, [])
    for (let next; !(next = await iterator.next()).done;) {
      try {
        const item = asyncMethod ? next.value : await next.value
        append(map ? await map.call(self, item, count) : item)
      } catch (e) {
        try {
          await iterator.return?.()
        } catch { /* the first error counts */ }
        throw e
      }
    }
  }
  all.length = count
  return all
}
