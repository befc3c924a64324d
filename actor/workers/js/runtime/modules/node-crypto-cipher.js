// The ciphers of node:crypto.
import { concat } from "../encoding.js"
import { host, unsupported } from "../host.js"
import { result, toBytes } from "./node-bytes.js"
import { readSecret } from "./node-crypto-keys.js"
import { checkType, nodeError } from "./node-errors.js"
import { StringDecoder } from "./node-string_decoder.js"
import { Transform } from "./node-stream-lazy.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** The mode, OpenSSL's numbers for the three key sizes, and the sizes of a block and an IV. */
const modes = /** @type {const} */ ([["cbc", [419, 423, 427], 16, 16],
  ["ecb", [418, 422, 426], 16, 0], ["ofb", [420, 424, 428], 1, 16],
  ["ctr", [904, 905, 906], 1, 16], ["gcm", [895, 898, 901], 1, 12]])

const ciphers = [
  ...modes.flatMap(([mode, nids, blockSize, ivLength]) => nids.map((nid, i) => ({
    name: `aes-${128 + 64 * i}-${mode}`, nid, blockSize, ivLength, keyLength: 16 + 8 * i, mode }))),
  { name: "des-ede3-cbc", nid: 44, blockSize: 8, ivLength: 8, keyLength: 24, mode: "cbc" },
  { name: "chacha20-poly1305", nid: 950, blockSize: 1, ivLength: 12, keyLength: 32,
    mode: "stream" },
]

export const getCiphers = () => ciphers.map(({ name }) => name)

/** @param {string | number} id @param {{keyLength?: number, ivLength?: number}} options */
export function getCipherInfo(id, options = {}) {
  const name = `${id}`.toLowerCase().replace(/^aes(\d+)$/, "aes-$1-cbc")
  const info = ciphers.find((cipher) => cipher.name === name || cipher.nid === id)
  if (!info) return undefined
  const { keyLength = info.keyLength, ivLength = info.ivLength } = options
  const fits = info.mode === "gcm" ? ivLength > 0 : ivLength === info.ivLength
  return fits && keyLength === info.keyLength ? { ...info, ivLength } : undefined
}

const EMPTY = new Uint8Array(0), TAG_SIZES = [4, 8, 12, 13, 14, 15, 16]

/** The most bytes of one call of Go, which cannot be interrupted. */
const PIECE = 1 << 20

/** @param {string} method */
const wrongState = (method) =>
  nodeError(Error, "ERR_CRYPTO_INVALID_STATE", `Invalid state for operation ${method}`)

const wrongTag = () => new Error("Invalid authentication tag length")

class CipherBase extends Transform {
  #encrypts
  #info
  #key
  #iv
  /** Undefined for ChaCha20-Poly1305, which takes one update, as in workerd. */
  #native
  #pads = true
  #done = false
  /** Input that does not fill a block, or may be the padding. @type {Uint8Array} */
  #rest = EMPTY
  /** Go computes the tag of GCM only from a whole message. @type {Uint8Array[]} */
  #plain = []
  #updated = false
  /** @type {Uint8Array} */
  #additional = EMPTY
  /** @type {Uint8Array | undefined} */
  #tag
  #tagSize
  /** @type {any} */
  #decoder

  /** @param {boolean} encrypts @param {any[]} args */
  constructor(encrypts, [name, key, iv, options]) {
    super(options)
    const info = getCipherInfo(checkType(name, "cipher", "string"))
    if (!info) throw unsupported(`The cipher ${name}`)
    this.#encrypts = encrypts
    this.#info = info
    this.#key = readSecret(key, "key", options?.encoding)
    this.#iv = iv === null ? EMPTY : toBytes(iv, "iv").slice()
    this.#tagSize = options?.authTagLength
    if (!getCipherInfo(name, { ivLength: this.#iv.length })) {
      throw new Error("Invalid initialization vector")
    }
    if (this.#key.length !== info.keyLength) throw new Error("Invalid key length")
    this.#native = info.mode === "stream" ? undefined :
      host.openCipher(encrypts, info.name.slice(0, 3), info.mode, this.#key, this.#iv)
    this.#checkTagSize(this.#tagSize ?? 16)
  }

  /** @param {number} size */
  #checkTagSize(size) {
    if (!(this.#native ? TAG_SIZES : [16]).includes(size)) throw wrongTag()
    if (size !== (this.#tagSize ?? size)) throw wrongTag()
  }

  get #authenticates() { return this.#info.mode === "gcm" || !this.#native }

  /** @param {Uint8Array} input @returns {ArrayBuffer} */
  #crypt(input) {
    if (!this.#native) return this.#cryptOnce(input)
    const output = new Uint8Array(input.length)
    for (let at = 0; at < input.length; at += PIECE) {
      output.set(new Uint8Array(host.runCipher(this.#native, input.subarray(at, at + PIECE))), at)
    }
    if (this.#authenticates) this.#plain.push((this.#encrypts ? input : output).slice())
    return output.buffer
  }

  /** @param {Uint8Array} input */
  #cryptOnce(input) {
    if (this.#updated || (!this.#encrypts && !this.#tag)) throw wrongState("update")
    const output = host.chachaPoly(this.#encrypts, this.#key, this.#iv,
      concat([input, this.#tag ?? EMPTY]), this.#additional)
    this.#tag ??= new Uint8Array(output.slice(input.length))
    return output.slice(0, input.length)
  }

  /** @param {ArrayBuffer} output @param {string} [encoding] */
  #encode(output, encoding) {
    if (!encoding || encoding === "buffer") return result(output)
    this.#decoder ??= new StringDecoder(encoding)
    return this.#decoder[this.#done ? "end" : "write"](result(output))
  }

  /** @param {unknown} data @param {string} [from] @param {string} [to] encodings */
  update(data, from, to) {
    if (this.#done) throw wrongState("update")
    const given = toBytes(data, "data", from), { blockSize } = this.#info
    const input = this.#rest.length > 0 ? concat([this.#rest, given]) : given
    const unpads = this.#pads && !this.#encrypts && blockSize > 1
    const end = Math.max(input.length - (input.length % blockSize || (unpads ? blockSize : 0)), 0)
    const output = this.#crypt(input.subarray(0, end))
    this.#rest = input.slice(end)
    this.#updated = true
    return this.#encode(output, to)
  }

  /** @param {string} [encoding] */
  final(encoding) {
    if (this.#done) throw wrongState("final")
    this.#done = true
    if (this.#info.mode === "gcm") this.#finishTag()
    else if (!this.#native && !this.#updated) this.#cryptOnce(EMPTY)
    const output = this.#info.blockSize > 1 ? this.#finishBlock() : new ArrayBuffer(0)
    return this.#encode(output, encoding)
  }

  #finishTag() {
    const size = this.#tag?.length ?? this.#tagSize ?? 16
    const tag = host.aesGCM(true, this.#key, this.#iv, concat(this.#plain.splice(0)),
      this.#additional, 8 * size).slice(-size)
    if (this.#encrypts) this.#tag = new Uint8Array(tag)
    else if (!host.equalBytes(tag, this.#tag ?? EMPTY)) {
      throw new Error("Unsupported state or unable to authenticate data")
    }
  }

  #finishBlock() {
    const { blockSize } = this.#info, missing = blockSize - this.#rest.length
    if (this.#pads && this.#encrypts) {
      return this.#crypt(concat([this.#rest, new Uint8Array(missing).fill(missing)]))
    }
    if (missing % blockSize !== 0) throw new Error("wrong final block length")
    const block = this.#crypt(this.#rest), pad = new Uint8Array(block).at(-1)
    if (!this.#pads) return block
    if (!pad || !host.equalBytes(block.slice(-pad), new Uint8Array(pad).fill(pad))) {
      throw new Error("bad decrypt")
    }
    return block.slice(0, -pad)
  }

  setAutoPadding(pads = true) {
    if (this.#done) throw wrongState("setAutoPadding")
    this.#pads = Boolean(pads)
    return this
  }

  /** @param {unknown} data @param {{encoding?: string}} [options] */
  setAAD(data, options) {
    if (!this.#authenticates || this.#updated || this.#done) throw wrongState("setAAD")
    this.#additional = concat([this.#additional, toBytes(data, "buffer", options?.encoding)])
    return this
  }

  getAuthTag() {
    if (!this.#encrypts || !this.#done || !this.#tag) throw wrongState("getAuthTag")
    return result(this.#tag.slice().buffer)
  }

  /** @param {unknown} tag @param {string} [encoding] */
  setAuthTag(tag, encoding) {
    if (this.#encrypts || !this.#authenticates || this.#tag || this.#done) {
      throw wrongState("setAuthTag")
    }
    const bytes = toBytes(tag, "buffer", encoding)
    this.#checkTagSize(bytes.length)
    this.#tag = bytes.slice()
    return this
  }

  /** @param {unknown} chunk null at the end @param {string} encoding @param {Fn} done */
  _transform(chunk, encoding, done) {
    let output
    try {
      output = chunk === null ? this.final() : this.update(chunk, encoding)
    } catch (error) {
      return done(error)
    }
    done(null, output)
  }

  /** @param {Fn} done */
  _flush(done) {
    this._transform(null, "buffer", done)
  }
}

export class Cipheriv extends CipherBase {
  /** @param {unknown[]} args the cipher, key, IV and options */
  constructor(...args) {
    super(true, args)
  }
}

export class Decipheriv extends CipherBase {
  /** @param {unknown[]} args the cipher, key, IV and options */
  constructor(...args) {
    super(false, args)
  }
}
