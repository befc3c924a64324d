import { run } from "../cases.js"

const cases = {
  async "a request's body"(request) {
    const reader = request.body.getReader({ mode: "byob" }), view = new Uint8Array(1), seen = []
    for (const { value, done } of [await reader.read(view),
      await reader.readAtLeast(9, new Uint8Array(9)), await reader.read(new Uint8Array(1))]) {
      seen.push(value, done)
    }
    return [view.length, ...seen]
  },
}

export default { fetch: request => run(cases, request) }
