// The syntax of one component of a URLPattern, as urlpattern.spec.whatwg.org defines it.

/**
 * A token's type is one of `{ } * ?`, "name", "regexp", "char", "escaped", "invalid" and "end".
 * The type `?` stands for both `?` and `+`.
 * @typedef {{ type: string, index: number, value: string }} Token
 */

/**
 * A part is fixed text, which is its prefix, or a group, which has a name.
 * @typedef {Record<"name" | "regexp" | "prefix" | "suffix" | "modifier", string>} Part
 */

const ANYTHING = ".*"

/** @param {string} text */
const escapeRegExp = (text) => text.replace(/[.+*?^${}()[\]|/\\]/g, "\\$&")

/** @param {string} text */
export const escapePattern = (text) => text.replace(/[+*?:{}()\\]/g, "\\$&")

/**
 * @param {string | undefined} char one code point
 * @param {boolean} first whether it would begin the name
 */
const isNameChar = (char, first) => char !== undefined &&
  (first ? /[$_\p{ID_Start}]/u : /[$\p{ID_Continue}\u200c-\u200d]/u).test(char)

/**
 * The standard asks for the flag v, which adds set operations but rejects classes such as `[^/]`,
 * and patterns written before it have those.
 * @param {string} source
 * @param {string} flags
 */
function compileRegExp(source, flags) {
  try {
    return new RegExp(source, `u${flags}`)
  } catch {
    return new RegExp(source, `v${flags}`)
  }
}

/**
 * Returns the position after the regular expression that opens at start, or -1 if it is invalid:
 * it must be ASCII, and its inner groups must begin with `(?`.
 * @param {string[]} chars
 * @param {number} start
 */
function findRegExpEnd(chars, start) {
  if (chars[start + 1] === "?" || chars[start + 1] === ")") return -1
  for (let i = start + 1, depth = 1; i < chars.length; i++) {
    if (chars[i] === "\\") i++
    else if (chars[i] === ")" && --depth === 0) return i + 1
    else if (chars[i] === "(" && (depth++, chars[i + 1] !== "?")) return -1
    if (chars[i] > "\x7f") return -1
  }
  return -1
}

/**
 * @param {string[]} chars code points
 * @returns {Token[]}
 */
export function tokenize(chars) {
  const tokens = []
  for (let index = 0, end; index < chars.length; index = end) {
    let type = "char", value = chars[index]
    end = index + 1
    if ("{}*?+".includes(value)) {
      type = value === "+" ? "?" : value
    } else if (value === "\\") {
      type = end < chars.length ? "escaped" : "invalid"
      value = chars[end++] ?? value
    } else if (value === ":") {
      while (isNameChar(chars[end], end === index + 1)) end++
      type = end > index + 1 ? "name" : "invalid"
      if (type === "name") value = chars.slice(index + 1, end).join("")
    } else if (value === "(") {
      end = Math.max(end, findRegExpEnd(chars, index))
      type = end > index + 1 ? "regexp" : "invalid"
      if (type === "regexp") value = chars.slice(index + 1, end - 1).join("")
    }
    tokens.push({ type, index, value })
  }
  return [...tokens, { type: "end", index: chars.length, value: "" }]
}

/** A compiled component. */
export class Component {
  /** @type {Part[]} */
  #parts = []
  /** What a group without a regular expression matches. */
  #segment
  /** A group takes this character before it as its prefix. */
  #prefix
  #regexp

  /**
   * @param {string} pattern
   * @param {(text: string) => string} encode gives fixed text the form that it has in a URL
   * @param {{ delimiter?: string, ignoreCase?: boolean }} [options]
   */
  constructor(pattern, encode, { delimiter = "", ignoreCase = false } = {}) {
    this.#segment = `[^${escapeRegExp(delimiter)}]+?`
    this.#prefix = delimiter === "/" ? "/" : ""
    try {
      this.#parse(pattern, (text) => text && encode(text))
      const source = this.#parts.map(writeRegExp).join("")
      this.#regexp = compileRegExp(`^${source}$`, ignoreCase ? "i" : "")
    } catch (cause) {
      const { message } = /** @type {Error} */ (cause)
      throw new TypeError(`URLPattern: invalid pattern '${pattern}': ${message}`, { cause })
    }
    this.pattern = this.#parts.map((_, i) => this.#writePattern(i)).join("")
    this.hasRegExpGroups = this.#parts.some((p) =>
      p.name && p.regexp !== ANYTHING && p.regexp !== this.#segment)
  }

  /** @param {string} input */
  test(input) {
    return this.#regexp.test(input)
  }

  /** @param {string} input */
  exec(input) {
    const found = this.#regexp.exec(input)
    if (!found) return null
    const groups = []
    for (const { name } of this.#parts) if (name) groups.push([name, found[groups.length + 1]])
    return { input, groups: Object.fromEntries(groups) }
  }

  /**
   * @param {string} pattern
   * @param {(text: string) => string} encode
   */
  #parse(pattern, encode) {
    const tokens = tokenize([...pattern])
    let at = 0, unnamed = 0, pending = ""
    /** @param {string} type */
    const take = (type) => tokens[at].type === type ? tokens[at++].value : undefined
    /** @param {string} type */
    const expect = (type) => {
      if (take(type) !== undefined) return
      const { value, index } = tokens[at]
      throw new TypeError(value ? `unexpected ${value} at position ${index}` : "a } is missing")
    }
    const takeText = () => {
      let text = ""
      for (let char; (char = take("char") ?? take("escaped"));) text += char
      return text
    }
    const takeGroup = () => {
      const name = take("name")
      const regexp = take("regexp") ?? (name ? this.#segment : take("*") && ANYTHING)
      if (!regexp) return undefined
      if (name && this.#parts.some((p) => p.name === name)) {
        throw new TypeError(`two groups are named ${name}`)
      }
      return { name: name ?? `${unnamed++}`, regexp }
    }
    /** @param {string} text */
    const addText = (text, modifier = "") => {
      if (!text) return
      this.#parts.push({ name: "", regexp: "", prefix: encode(text), suffix: "", modifier })
    }
    /**
     * @param {string} prefix
     * @param {ReturnType<typeof takeGroup>} group
     * @param {string} suffix
     */
    const addPart = (prefix, group, suffix) => {
      const modifier = take("?") ?? take("*") ?? ""
      if (!group && !modifier) return void (pending += prefix)
      addText(pending)
      pending = ""
      if (!group) addText(prefix, modifier)
      else this.#parts.push({ ...group, prefix: encode(prefix), suffix: encode(suffix), modifier })
    }
    for (;;) {
      const char = take("char") ?? "", group = takeGroup()
      if (group) {
        if (char !== this.#prefix) pending += char
        addPart(char === this.#prefix ? char : "", group, "")
      } else if (char || tokens[at].type === "escaped") {
        pending += char || take("escaped")
      } else if (take("{")) {
        const prefix = takeText(), inner = takeGroup(), suffix = takeText()
        expect("}")
        addPart(prefix, inner, suffix)
      } else {
        expect("end")
        return addText(pending)
      }
    }
  }

  /**
   * Returns the shortest text that parses to a part, given its neighbours.
   * @param {number} i
   */
  #writePattern(i) {
    const { name, regexp, prefix, suffix, modifier } = this.#parts[i]
    if (!name) return modifier ? `{${escapePattern(prefix)}}${modifier}` : escapePattern(prefix)
    const before = this.#parts[i - 1], after = this.#parts[i + 1]
    const named = !/^\d/.test(name), bare = named && regexp === this.#segment
    const runsOn = bare && !modifier && after && (after.name
      ? !after.prefix && !after.suffix && /^\d/.test(after.name)
      : isNameChar([...after.prefix][0], false))
    const gainsPrefix = !prefix && this.#prefix && before && !before.name &&
      before.prefix.endsWith(this.#prefix)
    const braces = suffix || prefix && prefix !== this.#prefix || runsOn || gainsPrefix
    let text = escapePattern(prefix) + (named ? `:${name}` : "")
    if (regexp === ANYTHING && !named && (!before?.name || before.modifier || braces || prefix)) {
      text += "*"
    } else if (!bare) {
      text += `(${regexp})`
    } else if (isNameChar([...suffix][0], false)) {
      text += "\\"
    }
    text += escapePattern(suffix)
    return (braces ? `{${text}}` : text) + modifier
  }
}

/** @param {Part} part */
function writeRegExp({ name, regexp, modifier, ...part }) {
  const prefix = escapeRegExp(part.prefix), suffix = escapeRegExp(part.suffix)
  if (!name) return modifier ? `(?:${prefix})${modifier}` : prefix
  if (modifier === "" || modifier === "?") return `(?:${prefix}(${regexp})${suffix})${modifier}`
  if (!prefix && !suffix) return `((?:${regexp})${modifier})`
  const repeated = `(?:${regexp})(?:${suffix}${prefix}(?:${regexp}))*`
  return `(?:${prefix}(${repeated})${suffix})${modifier === "*" ? "?" : ""}`
}
