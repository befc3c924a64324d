// node:punycode, after RFC 3492.

const BASE = 36, MIN_THRESHOLD = 1, MAX_THRESHOLD = 26, SKEW = 38, DAMP = 700
const FIRST_BIAS = 72, FIRST_POINT = 128
const DIGITS = "abcdefghijklmnopqrstuvwxyz0123456789"

const ucs2 = {
  decode: (/** @type {string} */ text) => Array.from(text, (c) => Number(c.codePointAt(0))),
  encode: (/** @type {number[]} */ points) => points.map((p) => String.fromCodePoint(p)).join(""),
}

/** @param {number} k @param {number} bias */
const threshold = (k, bias) => Math.min(Math.max(k - bias, MIN_THRESHOLD), MAX_THRESHOLD)

/** Returns the bias after a number. @param {number} delta @param {number} count of points so far */
function adaptBias(delta, count, isFirst = false) {
  let scaled = Math.floor(delta / (isFirst ? DAMP : 2)), k = 0
  scaled += Math.floor(scaled / count)
  for (; scaled > (BASE - MIN_THRESHOLD) * MAX_THRESHOLD / 2; k += BASE) {
    scaled = Math.floor(scaled / (BASE - MIN_THRESHOLD))
  }
  return k + Math.floor((BASE - MIN_THRESHOLD + 1) * scaled / (scaled + SKEW))
}

/** @param {number} number @param {number} bias */
function writeNumber(number, bias) {
  let text = ""
  for (let k = BASE; ; k += BASE) {
    const t = threshold(k, bias)
    if (number < t) return text + DIGITS[number]
    text += DIGITS[t + (number - t) % (BASE - t)]
    number = Math.floor((number - t) / (BASE - t))
  }
}

/** @param {string} text */
function encode(text) {
  const points = ucs2.decode(text), basic = points.filter((point) => point < FIRST_POINT)
  const others = [...new Set(points)].filter((point) => point >= FIRST_POINT).sort((a, b) => a - b)
  let output = basic.length > 0 ? `${ucs2.encode(basic)}-` : ""
  let done = basic.length, last = FIRST_POINT, delta = 0, bias = FIRST_BIAS

  for (const next of others) {
    delta += (next - last) * (done + 1)
    for (const point of points) {
      if (point < next) delta++
      if (point !== next) continue
      output += writeNumber(delta, bias)
      bias = adaptBias(delta, done + 1, done === basic.length)
      delta = 0
      done++
    }
    delta++
    last = next + 1
  }
  return output
}

/** @param {string} text */
function decode(text) {
  const dash = text.lastIndexOf("-"), points = ucs2.decode(text.slice(0, Math.max(dash, 0)))
  if (points.some((point) => point >= FIRST_POINT)) {
    throw new RangeError("Illegal input >= 0x80 (not a basic code point)")
  }

  let point = FIRST_POINT, place = 0, bias = FIRST_BIAS
  for (let at = dash > 0 ? dash + 1 : 0; at < text.length;) {
    const before = place
    for (let weight = 1, k = BASE; ; k += BASE) {
      const digit = at < text.length ? DIGITS.indexOf(text[at++].toLowerCase()) : -1
      if (digit < 0) throw new RangeError("Invalid input")
      place += digit * weight
      if (place >= 2 ** 31) throw new RangeError("Overflow: input needs wider integers to process")
      if (digit < threshold(k, bias)) break
      weight *= BASE - threshold(k, bias)
    }

    const count = points.length + 1
    bias = adaptBias(place - before, count, before === 0)
    point += Math.floor(place / count)
    place %= count
    points.splice(place++, 0, point)
  }
  return ucs2.encode(points)
}

/** Converts a domain, or that of a mail address. @param {string} name @param {typeof encode} map */
function mapLabels(name, map) {
  const at = name.indexOf("@") + 1
  return name.slice(0, at) + name.slice(at).split(/[.\u3002\uff0e\uff61]/).map(map).join(".")
}

/** @param {string} name */
const toASCII = (name) => mapLabels(name,
  (label) => /[\u0080-\uffff]/.test(label) ? `xn--${encode(label)}` : label)

/** @param {string} name */
const toUnicode = (name) => mapLabels(name,
  (label) => label.startsWith("xn--") ? decode(label.slice(4).toLowerCase()) : label)

export const punycode = { decode, encode, toASCII, toUnicode, ucs2, version: "2.1.0" }
