// TextDecoder for encodings other than UTF-8. It loads at its first use.
import { concat } from "./encoding.js"
import { host } from "./host.js"

export class LegacyDecoder {
  /** The start of a character that the next chunk must complete. */
  #rest = new Uint8Array(0)
  #state = 0
  /** Whether the stream has had a character. Only the first can be a BOM. */
  #begun = false

  /** @param {string} name */
  constructor(name) {
    this.name = name
  }

  /**
   * @param {Uint8Array} bytes
   * @param {boolean} stream @param {boolean} fatal @param {boolean} keepBOM
   */
  decode(bytes, stream, fatal, keepBOM) {
    if (this.#rest.length > 0) bytes = concat([this.#rest, bytes])
    const [text, open, state] = host.decodeLegacy(this.name, bytes, this.#state, !stream, fatal)
    const dropsBOM = !keepBOM && !this.#begun && this.name.startsWith("utf-16")
    this.#rest = new Uint8Array(open > 0 ? bytes.subarray(-open) : [])
    this.#state = stream ? state : 0
    this.#begun = stream && (this.#begun || !!text)
    if (text === null) throw new TypeError("Failed to decode input.")
    return dropsBOM && text[0] === "\ufeff" ? text.slice(1) : text
  }
}
