// The binding of Workers AI. Package ai converts each run for the operator's server.
import { send } from "./fetch.js"
import { host, markRefused, unsupported, warnOnce } from "./host.js"

/** The error of a run that the server, or the node, has refused. */
class InferenceUpstreamError extends Error {
  name = "InferenceUpstreamError"
}

/** The options that change only Cloudflare's caching, logging and routing. */
const ignoredOptions = ["extraHeaders", "gateway", "tags"]

class Ai {
  aiGatewayLogId = null

  /**
   * @param {string} model
   * @param {Record<string, any>} inputs
   * @param {Record<string, any>} [options]
   */
  async run(model, inputs, options) {
    options ??= {}
    for (const name of ["queueRequest", "websocket"]) {
      if (options[name]) throw unsupported(`The option ${name} of AI.run`)
    }
    for (const name of ignoredOptions) {
      if (options[name]) warnOnce(`AI.run ignores the option ${name}`)
    }
    const body = JSON.stringify({ model, inputs: omitBinary(inputs) })
    const response = await send(host.fetchAI, "http://ai/run",
      { method: "POST", body, signal: options.signal })
    if (options.returnRawResponse) return response
    if (!response.ok) throw new InferenceUpstreamError(await response.text())
    return response.headers.get("content-type") === "text/event-stream" ? response.body
      : response.json()
  }

  get [Symbol.toStringTag]() {
    return "Ai"
  }
}

/**
 * Leaves out an image or a sound, so that its refusal does not wait for megabytes of JSON.
 * @param {any} inputs
 */
const omitBinary = (inputs) => inputs?.audio ? { audio: true } : inputs?.image ? { image: true }
  : inputs

for (const name of ["aiSearch", "autorag", "fetch", "gateway", "models", "toMarkdown"]) {
  const value = markRefused(() => {
    throw unsupported(`AI.${name}`)
  })
  Object.defineProperty(Ai.prototype, name, { value, writable: true, configurable: true })
}

export const bind = () => new Ai()
