// Reads and writes of an object's keys that need no round trip. step_hints.go is the other end.
//
// Nothing is kept beyond a step. Within one, only the step itself changes its object's storage.

/** The bounds of what is kept or posted. Go's check of room leaves enough for these. */
const SMALL_TEXT = 256, MAX_KNOWN = 64, MAX_POSTED = 32

/** The results of get. @type {Map<string, [unknown] | null>} */
const known = new Map()

/** How many more small writes nothing can refuse. */
let postable = 0

/** @param {any[]} hints whether small writes have room, and keys with their results */
export function takeHints(hints) {
  if (known.size > 0) known.clear()
  postable = hints[0] ? MAX_POSTED : 0
  for (let i = 1; i < hints.length; i += 2) known.set(hints[i], hints[i + 1])
}

/** @param {unknown} tree */
const isSmall = (tree) =>
  typeof tree === "string" ? tree.length <= SMALL_TEXT : typeof tree !== "object"

/** @param {string} key @param {[unknown] | null} found */
function remember(key, found) {
  if (known.size < MAX_KNOWN && isSmall(key) && (found === null || isSmall(found[0]))) {
    known.set(key, found)
  } else {
    known.delete(key)
  }
}

/**
 * @param {Record<string, Function>} go waits for the reply
 * @param {Record<string, Function>} post does not
 * @param {(instance: number) => boolean} isOwn says that the step may use that storage
 */
export function makeStorage(go, post, isOwn) {
  /** Wraps what may change any key, or fill the batch. @param {Function} f */
  const forgetting = (f) => (/** @type {unknown[]} */ ...args) => {
    postable = 0
    try {
      return f(...args)
    } finally {
      known.clear() // afterwards, since a transaction is rolled back at its end
    }
  }
  const putAndWait = forgetting(go.put)

  return {
    delete: forgetting(go.delete),
    deleteAll: forgetting(go.deleteAll),
    transactionSync: forgetting(go.transactionSync),
    rollback: forgetting(go.rollback),
    sql: forgetting(go.sql),
    /** @param {number} instance @param {string} key */
    get(instance, key) {
      let found = isOwn(instance) ? known.get(key) : undefined
      if (found === undefined) found = go.get(instance, key)
      remember(key, found ?? null) // which drops an object: the code may change it
      return found
    },
    /** @param {number} instance @param {boolean} unconfirmed @param {any[]} pairs */
    put(instance, unconfirmed, pairs) {
      if (postable === 0 || pairs.length !== 2 || pairs[0] === "" || !pairs.every(isSmall) ||
        !isOwn(instance)) return putAndWait(instance, unconfirmed, pairs)
      postable--
      post.put(instance, unconfirmed, pairs)
      remember(pairs[0], [pairs[1]])
    },
  }
}
