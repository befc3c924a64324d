// Intl, and the methods of the language that depend on a locale. It loads at its first use.
import { host, warnOnce } from "./host.js"
import { findRecorded } from "./intl-data.js"
import { DateTimeFormat } from "./intl-date.js"
import { readDigitOptions, roundDigits, toDecimal } from "./intl-digits.js"
import { Locale } from "./intl-locale.js"
import { NumberFormat } from "./intl-number.js"
import { chooseLocale, parseLocales, readChoice, warnUnless } from "./intl-options.js"
import { ListFormat, RelativeTimeFormat } from "./intl-phrases.js"
import { Segmenter } from "./intl-segments.js"

/** @typedef {import("./intl-options.js").Options} Options */

class Collator {
  #options
  #compare

  /** @param {any} [locales] @param {Options} options */
  constructor(locales, options = {}) {
    const { name, language, keys } = chooseLocale(locales), kind = options.collation ?? keys.co
    const collation = host.findCollation(name, `${kind}`)
    const { numeric, sensitivity, ignorePunctuation, usage } = this.#options = {
      locale: name,
      usage: readChoice(options, "usage", "sort search") ?? "sort",
      sensitivity: readChoice(options, "sensitivity", "base accent case variant") ?? "variant",
      ignorePunctuation: !!options.ignorePunctuation,
      collation: "default",
      numeric: !!(options.numeric ?? keys.kn === "true"),
      caseFirst: readChoice({ caseFirst: options.caseFirst ?? keys.kf }, "caseFirst",
        "upper lower false") ?? (language === "da" ? "upper" : "false"),
    }
    const upperFirst = this.#options.caseFirst === "upper"
    this.#compare = (/** @type {any} */ a, /** @type {any} */ b) => {
      if (typeof a !== "string") a = `${a}`
      if (typeof b !== "string") b = `${b}`
      if (ignorePunctuation) {
        a = dropPunctuation(a)
        b = dropPunctuation(b)
      }
      if (upperFirst) {
        a = swapCases(a)
        b = swapCases(b)
      }
      if (sensitivity !== "case") return host.collate(a, b, collation, numeric, sensitivity)
      return host.collate(a, b, collation, numeric, "base") ||
        host.collate(dropAccents(a), dropAccents(b), collation, numeric, "variant")
    }
    if (collation === host.findCollation(name, "")) {
      warnUnless("Collator", "collation", kind, "default", "pinyin")
    }
    if (!name.startsWith("en")) warnUnless("Collator", "usage", usage, "sort")
  }

  get compare() {
    return this.#compare
  }

  resolvedOptions() {
    return { ...this.#options }
  }
}

/** @param {string} text */
const swapCases = (text) =>
  text.replace(/\p{LC}/gu, (c) => c === c.toLowerCase() ? c.toUpperCase() : c.toLowerCase())

/** @param {string} text */
const dropPunctuation = (text) => text.replace(/[\p{P}\s]/gu, "")

/** @param {string} text */
const dropAccents = (text) => text.normalize("NFD").replace(/\p{M}/gu, "")

class PluralRules {
  #options

  /** @param {any} [locales] @param {Options} options */
  constructor(locales, options = {}) {
    this.#options = { locale: chooseLocale(locales).name,
      type: readChoice(options, "type", "cardinal ordinal") ?? "cardinal",
      ...readDigitOptions(options, 0, 3) }
  }

  /** @param {number} value */
  select(value) {
    if (!Number.isFinite(+value)) return "other"
    const o = this.#options, { whole, fraction } = roundDigits(toDecimal(+value), o)
    return host.selectPlural(o.locale, o.type === "ordinal", whole, fraction)
  }

  resolvedOptions() {
    const used = [0, 1, 2, 3, 4, 5, 6, 7, 11, 20, 1e6, 0.5].map((n) => this.select(n))
    const categories = ["zero", "one", "two", "few", "many"].filter((name) => used.includes(name))
    return { ...this.#options, pluralCategories: [...categories, "other"] }
  }
}

/** @param {object} target @param {PropertyKey} name @param {unknown} value */
const define = (target, name, value) =>
  Object.defineProperty(target, name, { value, writable: true, configurable: true })

/** @param {{ tag: string }[]} locales */
const listTags = (locales) => [...new Set(locales.map(({ tag }) => tag))]

/** @param {unknown} Class @param {import("./intl-options.js").Locale} locale */
const supportsLocale = (Class, { language, name }) =>
  Class === Collator || Class === PluralRules || Class === Segmenter ? language.length <= 3
    : !!findRecorded(name)

// Intl's other classes are undefined, because libraries and polyfills test for them.
export const Intl = {}
define(Intl, Symbol.toStringTag, "Intl")
define(Intl, "getCanonicalLocales", (/** @type {any} */ tags) => listTags(parseLocales(tags)))
define(Intl, "Locale", Locale)
define(Locale.prototype, Symbol.toStringTag, "Intl.Locale")
for (const Class of [Collator, DateTimeFormat, ListFormat, NumberFormat, PluralRules,
  RelativeTimeFormat, Segmenter]) {
  // Programs call these without `new`, as in Intl.DateTimeFormat().resolvedOptions().
  const callable = new Proxy(Class, { apply: (_, __, args) => new Class(args[0], args[1]) })
  define(Intl, Class.name, callable)
  define(Class.prototype, "constructor", callable)
  define(Class.prototype, Symbol.toStringTag, `Intl.${Class.name}`)
  define(Class, "supportedLocalesOf", (/** @type {any} */ tags) => listTags(parseLocales(tags)
    .filter((l) => supportsLocale(Class, l))))
}

/**
 * The formatters of recent calls: a sort must not make one for each comparison. There is room for
 * one in each time zone.
 */
const recent = new Map(), MOST_RECENT = 512

/**
 * Reads de_DE, or a whole Accept-Language, as its writer meant it. An invalid locale only warns.
 * @param {any} locales @param {string} method
 */
function repairLocales(locales, method) {
  for (const tags of [locales, String(locales).replaceAll("_", "-").split(/[,;.]/)[0]]) {
    try {
      parseLocales(tags)
      return tags
    } catch {
      warnOnce(`${method} has got an invalid locale, which throws on Cloudflare`)
    }
  }
  return undefined
}

/**
 * Returns the formatter for a method such as toLocaleString.
 * @param {any} Class @param {string} method @param {any} locales @param {any} options
 */
function getFormatter(Class, method, locales, options) {
  let key = `${Class.name} ${method} ${String(locales)}`
  for (const name in options) key += ` ${name} ${typeof options[name]} ${String(options[name])}`
  let formatter = recent.get(key)
  if (formatter !== undefined) return formatter
  formatter = new Class(repairLocales(locales, method), options, method)
  if (recent.size >= MOST_RECENT) recent.clear()
  recent.set(key, formatter)
  return formatter
}

/** @param {string} a @param {string} b @param {any} locales @param {any} options */
export const compareTexts = (a, b, locales, options) =>
  getFormatter(Collator, "localeCompare", locales, options).compare(a, b)

/** @param {number | bigint} value @param {any} locales @param {any} options */
export const formatNumber = (value, locales, options) =>
  getFormatter(NumberFormat, "toLocaleString", locales, options).format(value)

/** @param {number} time @param {string} method @param {any} locales @param {any} options */
export const formatDate = (time, method, locales, options) => Number.isNaN(time) ? "Invalid Date"
  : getFormatter(DateTimeFormat, method, locales, options).format(time)
