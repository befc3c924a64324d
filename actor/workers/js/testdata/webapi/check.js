// Runs before each other file of this folder. The expectations hold in workerd too, except those of
// refused.js and rewriter.js, and the moment of a pull: workerd refills a queue later than the
// standard says.

const tests = []
export const test = (name, fn) => tests.push([name, fn])

export function is(got, want) {
  const show = (v) => JSON.stringify(v, (_, e) => e instanceof Uint8Array ? [...e] : e)
  if (show(got) !== show(want)) throw new Error(`got ${show(got)}, want ${show(want)}`)
}

/** Returns the text of what a function throws, or a promise rejects with. */
export async function thrown(what) {
  try {
    await (typeof what === "function" ? what() : what)
  } catch (error) {
    return String(error)
  }
  return "nothing"
}

export const bytes = (...values) => new Uint8Array(values)
export const all = (stream) => Array.fromAsync(stream)

/** Waits until no promise job is left. */
export const turns = () => scheduler.wait(0)

export async function failures() {
  const failed = []
  for (const [name, fn] of tests) {
    const error = await thrown(fn)
    if (error !== "nothing") failed.push(`${name}: ${error}`)
  }
  return failed
}
