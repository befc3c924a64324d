// Intl.RelativeTimeFormat and Intl.ListFormat, in English.
import { warnOnce } from "./host.js"
import { NumberFormat } from "./intl-number.js"
import { chooseLocale, joinParts, readChoice, warnUnless } from "./intl-options.js"

/** @typedef {import("./intl-options.js").Options} Options */

/** @param {string} type @param {any} locales @param {Options} options */
function readLocaleAndStyle(type, locales, options) {
  const { name, language } = chooseLocale(locales)
  if (language !== "en") warnOnce(`Intl.${type} lacks this locale, and uses en-US`)
  return { locale: language === "en" ? name : "en-US",
    style: readChoice(options, "style", "long short narrow") ?? "long" }
}

/** The narrow, short and short plural name of each unit. @type {Options} */
const UNITS = { __proto__: null, second: ["s", "sec."], minute: ["m", "min."], hour: ["h", "hr."],
  day: ["d", "day", "days"], week: ["w", "wk."], month: ["mo", "mo."],
  quarter: ["q", "qtr.", "qtrs."], year: ["y", "yr."] }

/** @param {string} value */
const toLiteral = (value) => ({ type: "literal", value })

/**
 * Returns a phrase such as "next week", if there is one.
 * @param {number} count @param {string} unit @param {string} name of the unit in the chosen style
 */
function findPhrase(count, unit, name) {
  if (!Number.isInteger(count)) return undefined
  if (unit === "day") return ["yesterday", "today", "tomorrow"][count + 1]
  if (unit === "second") return count === 0 ? "now" : undefined
  if (unit === "minute" || unit === "hour") return count === 0 ? `this ${unit}` : undefined
  return [`last ${name}`, `this ${name}`, `next ${name}`][count + 1]
}

export class RelativeTimeFormat {
  #options
  #numbers

  /** @param {any} [locales] @param {Options} options */
  constructor(locales, options = {}) {
    this.#options = { ...readLocaleAndStyle("RelativeTimeFormat", locales, options),
      numeric: readChoice(options, "numeric", "always auto") ?? "always", numberingSystem: "latn" }
    this.#numbers = new NumberFormat(this.#options.locale)
    warnUnless("RelativeTimeFormat", "numberingSystem", options.numberingSystem, "latn")
  }

  /** @param {number} value @param {string} units */
  format(value, units) {
    return joinParts(this.formatToParts(value, units))
  }

  /** @param {number} value @param {string} units */
  formatToParts(value, units) {
    const count = +value, unit = `${units}`.replace(/s$/, ""), { style, numeric } = this.#options
    if (!Number.isFinite(count)) throw new RangeError(`Invalid relative time: ${count}`)
    if (!UNITS[unit]) throw new RangeError(`Invalid unit argument for format() '${units}'`)
    const [narrow, one, many = one] = style === "long" ? ["", unit, `${unit}s`] : UNITS[unit]
    const phrase = numeric === "auto" && findPhrase(count, unit, one)
    if (phrase) return [toLiteral(phrase)]
    const digits = this.#numbers.formatToParts(Math.abs(count)).map((part) => ({ ...part, unit }))
    const name = style === "narrow" ? narrow : ` ${joinParts(digits) === "1" ? one : many}`
    return 1 / count < 0 ? [...digits, toLiteral(`${name} ago`)]
      : [toLiteral("in "), ...digits, toLiteral(name)]
  }

  resolvedOptions() {
    return { ...this.#options }
  }
}

export class ListFormat {
  #options

  /** @param {any} [locales] @param {Options} options */
  constructor(locales, options = {}) {
    this.#options = { ...readLocaleAndStyle("ListFormat", locales, options),
      type: readChoice(options, "type", "conjunction disjunction unit") ?? "conjunction" }
  }

  /** @param {Iterable<string>} [list] */
  format(list) {
    return joinParts(this.formatToParts(list))
  }

  /** @param {Iterable<string>} list */
  formatToParts(list = []) {
    const items = [...list], { locale, type, style } = this.#options
    const american = /^en(-US)?$/.test(locale)
    const comma = type === "unit" && style === "narrow" ? " " : ", "
    let last = comma
    if (type === "disjunction" || type === "conjunction" && style !== "narrow") {
      const word = type === "disjunction" ? "or" : style === "short" && american ? "&" : "and"
      last = `${items.length > 2 && american ? "," : ""} ${word} `
    }
    return items.flatMap((value, i) => {
      if (typeof value !== "string") throw new TypeError("Iterable yielded a non-string value")
      return [toLiteral(i === items.length - 1 ? last : comma), { type: "element", value }]
    }).slice(1)
  }

  resolvedOptions() {
    return { ...this.#options }
  }
}
