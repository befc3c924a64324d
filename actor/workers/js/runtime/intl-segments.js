// Intl.Segmenter, by the main rules of Unicode's annex 29, without dictionaries.
import { iterator } from "./entries.js"
import { warnOnce } from "./host.js"
import { chooseLocale, readChoice } from "./intl-options.js"

const { raw } = String

const MARK = raw`[\p{Grapheme_Extend}\p{Mc}\p{Emoji_Modifier}\u200d\u0e33\u0eb3]`
const PICTURE = raw`\p{Extended_Pictographic}`
const HANGUL = raw`[\u1100-\u115f]*[\uac00-\ud7a3\u1160-\u11a7][\u1160-\u11ff]*`
const INDIC = raw`(?=\p{L})[\u0900-\u0d7f]`, VIRAMA = raw`[\u094d\u09cd\u0acd\u0b4d\u0c4d\u0d4d]`
const GRAPHEME = raw`\r\n|[\p{Cc}\p{Zl}\p{Zp}]|(?:\p{Regional_Indicator}{2}|${HANGUL}|` +
  raw`${INDIC}(?:${MARK}*${VIRAMA}\u200d?${INDIC})*|` +
  raw`${PICTURE}(?:${MARK}*\u200d${PICTURE})*|[^])${MARK}*`

/** Scripts that put no spaces between words. */
const UNSPACED = /[\p{Ideographic}\p{sc=Hiragana}\p{sc=Thai}\p{sc=Lao}\p{sc=Khmer}\p{sc=Myanmar}]/u
const LETTERS = raw`(?:(?!${UNSPACED.source})[\p{L}\p{Nd}\p{Pc}]${MARK}*)+`
const JOINER = raw`(?<=[\p{L}\p{M}])['’·](?=\p{L})|(?<=\p{Nd})['’.,;](?=\p{Nd})`

const NEWLINE = raw`(?:\r\n|[\n\r\u0085\u2028\u2029])`
const STOP = raw`[!?。！？।؟]|(?!(?<=\p{LC})\.\p{Lu})\.(?![\p{Nd},;:]|[^\p{L}.!?\n\r]*\p{Ll})`

/** @type {Record<string, string>} */
const PATTERNS = {
  grapheme: GRAPHEME,
  word: `${LETTERS}(?:(?:${JOINER})${LETTERS})*| +|${GRAPHEME}`,
  sentence: raw`(?!$)[^]*?(?:(?:${STOP})[.!?]*["'\p{Pe}\p{Pf}]*[ \t]*${NEWLINE}?|${NEWLINE}|$)`,
}

/** @type {Record<string, RegExp>} */
const compiled = {}

export class Segmenter {
  #options

  /** @param {any} [locales] @param {import("./intl-options.js").Options} options */
  constructor(locales, options = {}) {
    this.#options = { locale: chooseLocale(locales).name,
      granularity: readChoice(options, "granularity", "grapheme word sentence") ?? "grapheme" }
  }

  /** @param {unknown} text */
  segment(text) {
    const input = `${text}`, { granularity } = this.#options, words = granularity === "word"
    const pattern = compiled[granularity] ??= new RegExp(PATTERNS[granularity], "uy")
    if (words && UNSPACED.test(input)) {
      warnOnce("Intl.Segmenter has no dictionaries, and splits Chinese, Japanese and Thai words")
    }
    return {
      [Symbol.iterator]() {
        let next = 0
        return iterator(() => {
          if (next >= input.length) return { value: undefined, done: true }
          const index = pattern.lastIndex = next
          const segment = /** @type {RegExpExecArray} */ (pattern.exec(input))[0]
          next += segment.length
          const kind = words ? { isWordLike: /[\p{L}\p{Nd}]/u.test(segment) } : {}
          return { value: { segment, index, input, ...kind }, done: false }
        })
      },
      containing(at = 0) {
        for (const s of this) if (at >= s.index && at < s.index + s.segment.length) return s
        return undefined
      },
    }
  }

  resolvedOptions() {
    return { ...this.#options }
  }
}
