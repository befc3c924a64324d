// Intl.NumberFormat.
import { host, unsupported, warnOnce } from "./host.js"
import { choosePlural, chooseSystem, readSection, resolveLocale, writeDigits } from "./intl-data.js"
import { readDigitOptions, roundDigits, toDecimal } from "./intl-digits.js"
import { dropUnset, readChoice, warnUnless } from "./intl-options.js"
import { nameUnit } from "./intl-units.js"

/** @typedef {import("./intl-options.js").Options} Options */
/** @typedef {import("./intl-options.js").Part} Part */
/** @typedef {import("./intl-digits.js").Decimal} Decimal */
/** @typedef {import("./intl-digits.js").Rounded & { exponent?: number }} Scaled */

/** Fraction digits that have changed since the data of x/text. @type {Options} */
const NEWER_DIGITS = { AMD: 2, GYD: 2, HUF: 0, MNT: 2, MUR: 2, TZS: 2, UZS: 2 }

/** The numbering systems with separators of their own, and a locale of each. @type {Options} */
const SYSTEM_LOCALES = { arab: "ar-EG", arabext: "fa" }

/** @type {Options} */
const SIGNS = { "+": "plusSign", "%": "percentSign", "٪": "percentSign" }

/** @param {string} locale @param {string} system @returns {Options} */
function readNumbers(locale, system) {
  const own = readSection(locale, "numbers")
  if (system === own.system) return own

  const latin = readSection(locale, "latinNumbers")
  if (!SYSTEM_LOCALES[system]) return latin
  const { symbols } = readSection(SYSTEM_LOCALES[system], "numbers")
  return { ...latin, symbols, moneySymbols: symbols }
}

/**
 * Returns the patterns that set a currency apart if it has a letter beside the digits.
 * @param {string[][]} choices for a symbol, and for a code @param {string} label
 */
function chooseMoneyPatterns([forSymbol, forCode], label) {
  const leads = forSymbol[0].indexOf("¤") < forSymbol[0].indexOf("#")
  return (leads ? /\p{S}$/u : /^\p{S}/u).test(label) ? forSymbol : forCode
}

/** @param {Options} options */
function readCurrencyOptions(options) {
  if (options.currency === undefined) {
    throw new TypeError("Currency code is required with currency style.")
  }
  if (!/^[a-z]{3}$/i.test(options.currency)) {
    throw new RangeError(`Invalid currency code : ${options.currency}`)
  }
  return {
    currency: `${options.currency}`.toUpperCase(),
    currencyDisplay:
      readChoice(options, "currencyDisplay", "code symbol narrowSymbol name") ?? "symbol",
    currencySign: readChoice(options, "currencySign", "standard accounting") ?? "standard",
  }
}

/** @param {Options} options @param {boolean} compact */
function readGrouping(options, compact) {
  const given = options.useGrouping
  if (given === undefined || given === "true" || given === "false") return compact ? "min2" : "auto"
  if (given === true) return "always"
  return given ? readChoice(options, "useGrouping", "always auto min2") : false
}

export class NumberFormat {
  /** @type {Options} */
  #options
  #symbols
  /** For a number without a sign, with a minus, and with a plus. @type {string[]} */
  #patterns
  /** The parts of each pattern that has been used. @type {Part[][]} */
  #layouts = []
  /** The currency's symbol, or the unit. */
  #label = ""
  /** The unit after the number 1. @type {string | undefined} */
  #singular
  /** The number of digits from which on there are groups. */
  #groupsFrom
  /** The exponent and patterns for each magnitude. @type {[number, Options][] | undefined} */
  #compact
  /** @type {((value: any) => string) | undefined} */
  #format

  /** @param {any} [locales] @param {Options} options */
  constructor(locales, options = {}) {
    const locale = resolveLocale(locales), numberingSystem = chooseSystem(locale, options)
    const data = readNumbers(locale.name, numberingSystem)
    const style = readChoice(options, "style", "decimal percent currency unit") ?? "decimal"
    const notation = readChoice(options, "notation", "standard scientific engineering compact")
    const compact = notation === "compact"
    /** @type {Options} */
    const o = this.#options = { locale: locale.name, numberingSystem, style }
    const symbols = this.#symbols = style === "currency" ? data.moneySymbols : data.symbols
    this.#patterns = data.decimal
    let least = 0, most = 3
    if (style === "currency") {
      Object.assign(o, readCurrencyOptions(options))
      const [symbol, narrowSymbol] = readSection(o.locale, "currencies")[o.currency] ?? []
      this.#label = /** @type {Options} */ ({ symbol, narrowSymbol })[o.currencyDisplay] ??
        o.currency
      this.#patterns = chooseMoneyPatterns(data[o.currencySign], this.#label)
      if ((notation ?? "standard") === "standard") {
        least = most = NEWER_DIGITS[o.currency] ?? host.countCurrencyDigits(o.currency)
      }
    } else if (style === "percent") {
      this.#patterns = data.percent
      most = 0
    } else if (style === "unit") {
      if (options.unit === undefined) throw new TypeError("Unit is required with unit style.")
      this.#chooseUnit(options)
    }
    Object.assign(o, readDigitOptions(options, least, most, compact), {
      useGrouping: readGrouping(options, compact),
      notation: notation ?? "standard",
      compactDisplay:
        compact ? readChoice(options, "compactDisplay", "short long") ?? "short" : undefined,
      signDisplay:
        readChoice(options, "signDisplay", "auto never always exceptZero negative") ?? "auto",
    })
    const late = o.useGrouping === "min2" || o.useGrouping === "auto" && symbols.groupsLate
    this.#groupsFrom = o.useGrouping ? symbols.sizes[0] + 1 + +late : Infinity
    if (compact) {
      const display = style === "currency" ? "short" : o.compactDisplay
      this.#compact = readSection(o.locale, "compact")[display]
    }
    warnUnless("NumberFormat", "currencyDisplay", o.currencyDisplay === "name", false)
  }

  /** @param {Options} options */
  #chooseUnit(options) {
    const o = this.#options
    o.unit = `${options.unit}`
    o.unitDisplay = readChoice(options, "unitDisplay", "short narrow long") ?? "short"
    const names = nameUnit(o.unit, o.unitDisplay)
    if (!names) warnOnce("Intl.NumberFormat writes the option unit as it is given")
    else if (!/^en(-US)?$/.test(o.locale)) warnOnce("Intl.NumberFormat names units as in en-US")

    this.#singular = names?.[0]
    this.#label = names?.[1] ?? o.unit
    const isJoined = names && (o.unitDisplay === "narrow" || /^[°%]/.test(this.#label))
    this.#patterns = this.#patterns.map((pattern) => pattern + (isJoined ? "¤" : " ¤"))
  }

  get format() {
    return this.#format ??= this.#bind()
  }

  /** An assignment would give the function a name. */
  #bind() {
    return (/** @type {any} */ value) => this.#write(value)
  }

  /** @param {any} value */
  formatToParts(value) {
    /** @type {Part[]} */
    const parts = []
    this.#write(value, parts)
    return parts
  }

  /** Returns the text of a value. @param {any} value @param {Part[]} [parts] gets its parts */
  #write(value, parts) {
    const { signDisplay } = this.#options, number = Number(value)
    const scaled = typeof value === "bigint" || Number.isFinite(number)
      ? this.#scale(toDecimal(value)) : undefined
    const zero = scaled ? scaled.rounded.digits === "" : !number
    const negative = number < 0 || 1 / number < 0
    const signed = signDisplay === "always" || signDisplay === "auto" && negative ||
      !zero && (signDisplay === "exceptZero" || signDisplay === "negative" && negative)
    const sign = !signed ? 0 : negative ? 1 : 2

    let text = "", isOne = false
    const layout = this.#layouts[sign] ??= this.#layOut(this.#patterns[sign])
    for (let i = 0; i < layout.length; i++) {
      let { type, value } = layout[i]
      if (type !== "number") {
        if (isOne && type === "unit") value = this.#singular || value
      } else if (scaled) {
        value = this.#compact ? this.#writeCompact(scaled, parts) : this.#writeDigits(scaled, parts)
        isOne = value === "1"
        text += value
        continue
      } else {
        type = number ? "infinity" : "nan"
        value = number ? "∞" : "NaN"
      }
      text += value
      parts?.push({ type, value })
    }
    return text
  }

  /** The type "number" marks the place of the digits. @param {string} pattern @returns {Part[]} */
  #layOut(pattern) {
    return (pattern.match(/[#¤%٪+-]|[^#¤%٪+-]+/g) ?? []).map((piece) => {
      if (piece === "#") return { type: "number", value: "" }
      if (piece === "¤") return { type: this.#options.style, value: this.#label }
      if (piece === "-") return { type: "minusSign", value: this.#symbols.minus }
      return { type: SIGNS[piece] ?? "literal", value: piece }
    })
  }

  /**
   * Takes out the notation's exponent, if it has one, and rounds.
   * @param {Decimal} number which may be changed @returns {Scaled}
   */
  #scale(number) {
    const o = this.#options
    if (o.style === "percent" && number.digits) number.point += 2
    if (o.notation === "standard") return roundDigits(number, o)

    // Rounding can reach the next power: 999,999 is 1M.
    const { point } = number, first = this.#chooseExponent(point)
    const { rounded } = roundDigits({ ...number, point: point - first }, o)
    const exponent = this.#chooseExponent(rounded.point + first)
    return { ...roundDigits({ ...number, point: point - exponent }, o), exponent }
  }

  /** Returns the power of ten that the notation takes out. @param {number} point */
  #chooseExponent(point) {
    if (this.#compact) return this.#findCompact(point)[0]
    return this.#options.notation === "scientific" ? point - 1 : Math.floor((point - 1) / 3) * 3
  }

  /** @param {number} point */
  #findCompact(point) {
    const all = /** @type {[number, Options][]} */ (this.#compact)
    return all[Math.min(Math.max(point - 1, 0), all.length - 1)]
  }

  /** Returns the digits with their compact name. @param {Scaled} scaled @param {Part[]} [parts] */
  #writeCompact(scaled, parts) {
    const { whole, fraction, rounded, exponent = 0 } = scaled
    if (exponent <= 0) return this.#writeDigits(scaled, parts)

    const forms = this.#findCompact(rounded.point + exponent)[1]
    const pattern = whole === "1" && !fraction && forms[1] ||
      choosePlural(forms, this.#options.locale, whole, fraction)
    let text = ""
    for (const value of pattern.match(/#|\s+|[^#\s]([^#]*[^#\s])?/g) ?? []) {
      if (value === "#") {
        text += this.#writeDigits(scaled, parts)
      } else {
        text += value
        parts?.push({ type: value.trim() ? "compact" : "literal", value })
      }
    }
    return text
  }

  /** @param {Scaled} scaled @param {Part[]} [parts] */
  #writeDigits(scaled, parts) {
    const { numberingSystem } = this.#options, { sizes, group, decimal, minus } = this.#symbols
    const integer = writeDigits(scaled.whole, numberingSystem)
    let text = "", start = 0
    if (integer.length >= this.#groupsFrom) {
      // The last group has the first size, and those before it have the second.
      const last = integer.length - sizes[0]
      for (let end = last % sizes[1] || sizes[1]; end <= last; end += sizes[1]) {
        const value = integer.slice(start, end)
        text += value + group
        parts?.push({ type: "integer", value }, { type: "group", value: group })
        start = end
      }
    }
    const rest = start ? integer.slice(start) : integer
    text += rest
    parts?.push({ type: "integer", value: rest })

    if (scaled.fraction) {
      const value = writeDigits(scaled.fraction, numberingSystem)
      text += decimal + value
      parts?.push({ type: "decimal", value: decimal }, { type: "fraction", value })
    }
    if (scaled.exponent === undefined || this.#compact) return text

    const sign = scaled.exponent < 0 ? minus : ""
    const value = writeDigits(`${Math.abs(scaled.exponent)}`, numberingSystem)
    parts?.push({ type: "exponentSeparator", value: "E" })
    if (sign) parts?.push({ type: "exponentMinusSign", value: sign })
    parts?.push({ type: "exponentInteger", value })
    return `${text}E${sign}${value}`
  }

  formatRange() {
    throw unsupported("Intl.NumberFormat.formatRange")
  }

  resolvedOptions() {
    return dropUnset(this.#options)
  }
}
