// Intl.RelativeTimeFormat and Intl.ListFormat.
import { choosePlural, chooseSystem, readSection, resolveLocale } from "./intl-data.js"
import { roundDigits, toDecimal } from "./intl-digits.js"
import { NumberFormat } from "./intl-number.js"
import { joinParts, readChoice } from "./intl-options.js"

/** @typedef {import("./intl-options.js").Options} Options */
/** @typedef {import("./intl-options.js").Part} Part */

/** @param {Options} options */
const readStyle = (options) => readChoice(options, "style", "long short narrow") ?? "long"

/** @param {string} pattern @param {(index: number) => Part | Part[]} fill gives each # its parts */
const fillPattern = (pattern, fill) => pattern.split("#").flatMap((value, i) =>
  [i > 0 ? fill(i - 1) : [], value ? { type: "literal", value } : []].flat())

export class RelativeTimeFormat {
  #options
  #numbers

  /** @param {any} [locales] @param {Options} options */
  constructor(locales, options = {}) {
    const locale = resolveLocale(locales), numberingSystem = chooseSystem(locale, options)
    this.#options = { locale: locale.name, style: readStyle(options),
      numeric: readChoice(options, "numeric", "always auto") ?? "always", numberingSystem }
    this.#numbers = new NumberFormat(locale.name, { numberingSystem })
  }

  /** @param {number} value @param {string} units */
  format(value, units) {
    return joinParts(this.formatToParts(value, units))
  }

  /** @param {number} value @param {string} units */
  formatToParts(value, units) {
    const { locale, style, numeric } = this.#options
    const count = +value, unit = `${units}`.replace(/s$/, "")
    const all = readSection(locale, "relativeTimes")[style]
    if (!Number.isFinite(count)) throw new RangeError(`Invalid relative time: ${count}`)
    if (!Object.hasOwn(all, unit)) {
      throw new RangeError(`Invalid unit argument for format() '${units}'`)
    }

    const { named, past, future } = all[unit]
    if (numeric === "auto" && named[count]) return [{ type: "literal", value: named[count] }]
    const { whole, fraction } = roundDigits(toDecimal(count), this.#numbers.resolvedOptions())
    return fillPattern(choosePlural(1 / count < 0 ? past : future, locale, whole, fraction),
      () => this.#numbers.formatToParts(Math.abs(count)).map((part) => ({ ...part, unit })))
  }

  resolvedOptions() {
    return { ...this.#options }
  }
}

export class ListFormat {
  #options

  /** @param {any} [locales] @param {Options} options */
  constructor(locales, options = {}) {
    this.#options = { locale: resolveLocale(locales).name, style: readStyle(options),
      type: readChoice(options, "type", "conjunction disjunction unit") ?? "conjunction" }
  }

  /** @param {Iterable<string>} [list] */
  format(list) {
    return joinParts(this.formatToParts(list))
  }

  /** @param {Iterable<string>} list */
  formatToParts(list = []) {
    const items = [...list], { locale, type, style } = this.#options
    if (items.some((item) => typeof item !== "string")) {
      throw new TypeError("Iterable yielded a non-string value")
    }

    const [two, four] = readSection(locale, "lists")[style][type]
    const [before, first, middle, last, after] = four.split("#")
    const pattern = items.length < 2 ? "#".repeat(items.length) : items.length === 2 ? two
      : [before, first, ...Array(items.length - 3).fill(middle), last, after].join("#")
    return fillPattern(pattern, (i) => ({ type: "element", value: items[i] }))
  }

  resolvedOptions() {
    return { ...this.#options }
  }
}
