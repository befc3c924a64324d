import { TextDecoder, encode } from "./encoding.js"
import { TransformStream } from "./streams-transform.js"
import { expose } from "./webidl.js"

export class TextEncoderStream extends TransformStream {
  constructor() {
    let half = "" // of a surrogate pair, which the next chunk may complete
    super({
      transform(chunk, controller) {
        let text = `${half}${chunk}`
        const last = text.charCodeAt(text.length - 1)
        half = last >= 0xd800 && last < 0xdc00 ? text.slice(-1) : ""
        if (half) text = text.slice(0, -1)
        if (text) controller.enqueue(encode(text))
      },
      flush(controller) {
        if (half) controller.enqueue(encode(half))
      },
    })
  }

  get encoding() { return "utf-8" }
}

export class TextDecoderStream extends TransformStream {
  #decoder

  /**
   * @param {string} [label]
   * @param {{fatal?: boolean, ignoreBOM?: boolean}} [options]
   */
  constructor(label = undefined, options = undefined) {
    const decoder = new TextDecoder(label, options)
    super({
      transform(chunk, controller) {
        const text = decoder.decode(chunk ?? null, { stream: true }) // undefined must throw too
        if (text) controller.enqueue(text)
      },
      flush(controller) {
        const text = decoder.decode()
        if (text) controller.enqueue(text)
      },
    })
    this.#decoder = decoder
  }

  get encoding() { return this.#decoder.encoding }
  get fatal() { return this.#decoder.fatal }
  get ignoreBOM() { return this.#decoder.ignoreBOM }
}

expose(TextEncoderStream, TextDecoderStream)
