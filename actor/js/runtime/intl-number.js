// Intl.NumberFormat. Go supplies the symbols of a locale.
import { host, unsupported, warnOnce } from "./host.js"
import { readDigitOptions, roundDigits, toDecimal } from "./intl-digits.js"
import { chooseLocale, dropUnset, joinParts, readChoice, warnUnless } from "./intl-options.js"
import { nameUnit } from "./intl-units.js"

/** @typedef {import("./intl-options.js").Options} Options */
/** @typedef {import("./intl-options.js").Part} Part */
/** @typedef {import("./intl-options.js").Locale} Locale */
/** @typedef {import("./intl-digits.js").Decimal} Decimal */

/** Where locales put sign, currency and number. x/text does not know that. */
const MONEY = Object.entries({
  "-¤#": "en es-MX es-US hi id ja ko th tr zh",
  "-#\xa0¤": "bg cs da de el es es-ES fi fr hu it nb pl pt-PT ro ru sk sv uk vi",
  "-¤\xa0#": "de-AT de-CH es-AR es-CO pt",
  "¤\xa0-#": "nl",
})

/** These locales write 1000, but 10 000. */
const GROUPS_LATE = /^(es|es-ES|pt-PT|(be|bg|et|hu|it|lv|pl|sl)(-..)?)$/

/** Fraction digits that have changed since the data of x/text. @type {Options} */
const NEWER_DIGITS = { AMD: 2, GYD: 2, HUF: 0, MNT: 2, MUR: 2, TZS: 2, UZS: 2 }
/** The same for numbering systems and symbols. @type {Options} */
const NEWER_SYSTEMS = { ar: "latn", "ar-EG": "arab" }
/** @type {Options} */
const NEWER_SYMBOLS = { "zh CNY": "¥", "zh-CN CNY": "¥", "en-IN USD": "$" }

/** @type {Record<string, string[]>} */
const COMPACT = { short: ["K", "M", "B", "T"],
  long: ["thousand", "million", "billion", "trillion"] }

/** The numbering systems that are the default of some locale, by their zero. @type {Options} */
const SYSTEMS = { 0: "latn", "٠": "arab", "۰": "arabext", "०": "deva", "০": "beng", "၀": "mymr" }

/** Reads a locale's symbols from -1,234,567,890.5 and 1%. @param {string} tag */
function readSymbols(tag) {
  const [sample, percent] = host.sampleNumbers(tag)
  const runs = sample.split(/(\p{Nd}+)/u), digits = sample.match(/\p{Nd}/gu) ?? []
  const [secondary, group = "", primary, decimal] = [7, 6, 5, 4].map((i) => runs.at(1 - i))
  return {
    minus: runs[0], decimal, digits: [digits[9], ...digits],
    group: /^fr\b(?!-CA)/.test(tag) ? "\u202f" : group,
    sizes: [primary, secondary].map((run) => [...run ?? "000"].length),
    percent: "-" + percent.replace(/\p{Nd}/u, "#"),
  }
}

/** @param {Locale} locale @param {string} symbol */
function findMoneyPattern({ regional, language }, symbol) {
  const find = (/** @type {string} */ name) =>
    MONEY.find(([, names]) => names.split(" ").includes(name))?.[0]
  let pattern = find(regional) ?? (language === "es" ? undefined : find(language))
  if (pattern === undefined) {
    warnOnce("Intl.NumberFormat places the currency as in English for this locale")
    pattern = "-¤#"
  }
  return /\p{S}$/u.test(symbol) ? pattern : pattern.replace("¤#", "¤\xa0#")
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
  #pattern = "-#"
  /** The currency's symbol, or the unit. */
  #label = ""
  /** The unit after the number 1. @type {string | undefined} */
  #singular
  /** The number of digits from which on there are groups. */
  #groupsFrom

  /** @param {any} [locales] @param {Options} options */
  constructor(locales, options = {}) {
    const locale = chooseLocale(locales), english = locale.language === "en"
    const system = options.numberingSystem ?? locale.keys.nu ?? NEWER_SYSTEMS[locale.regional]
    const symbols = this.#symbols = readSymbols(
      locale.name + (Object.values(SYSTEMS).includes(system) ? `-u-nu-${system}` : ""))
    const style = readChoice(options, "style", "decimal percent currency unit") ?? "decimal"
    const notation = readChoice(options, "notation", "standard scientific engineering compact")
    const compact = notation === "compact"
    /** @type {Options} */
    const o = this.#options =
      { locale: locale.name, numberingSystem: SYSTEMS[symbols.digits[0]], style }
    let least = 0, most = 3
    if (style === "currency") {
      Object.assign(o, readCurrencyOptions(options))
      const [older, narrowSymbol, digits] = host.findCurrency(locale.name, o.currency)
      const symbol = NEWER_SYMBOLS[`${locale.regional} ${o.currency}`] ?? older
      this.#label = /** @type {Options} */ ({ symbol, narrowSymbol })[o.currencyDisplay] ??
        o.currency
      this.#pattern = findMoneyPattern(locale, this.#label)
      if ((notation ?? "standard") === "standard") {
        least = most = NEWER_DIGITS[o.currency] ?? digits
      }
    } else if (style === "percent") {
      this.#pattern = symbols.percent
      most = 0
    } else if (style === "unit") {
      if (options.unit === undefined) throw new TypeError("Unit is required with unit style.")
      this.#chooseUnit(locale, options)
    }
    Object.assign(o, readDigitOptions(options, least, most, compact), {
      useGrouping: readGrouping(options, compact),
      notation: notation ?? "standard",
      compactDisplay:
        compact ? readChoice(options, "compactDisplay", "short long") ?? "short" : undefined,
      signDisplay:
        readChoice(options, "signDisplay", "auto never always exceptZero negative") ?? "auto",
    })
    const late = o.useGrouping === "min2" ||
      o.useGrouping === "auto" && GROUPS_LATE.test(locale.regional)
    this.#groupsFrom = o.useGrouping ? symbols.sizes[0] + 1 + +late : Infinity

    warnUnless("NumberFormat", "numberingSystem", system, o.numberingSystem)
    warnUnless("NumberFormat", "currencyDisplay", o.currencyDisplay === "name", false)
    if (!english && o.currencySign === "accounting" ||
      compact && !/^en(-US|-CA|-AU)?$/.test(locale.regional)) {
      warnOnce("Intl.NumberFormat has compact and accounting formats only as in en-US")
    }
  }

  /** @param {Locale} locale @param {Options} options */
  #chooseUnit({ regional }, options) {
    const o = this.#options
    this.#label = o.unit = `${options.unit}`
    this.#pattern = "-# ¤"
    o.unitDisplay = readChoice(options, "unitDisplay", "short narrow long") ?? "short"
    const names = nameUnit(o.unit, o.unitDisplay)
    if (!names) {
      warnOnce("Intl.NumberFormat writes the option unit as it is given")
      return
    }

    this.#singular = names[0]
    this.#label = names[1]
    if (o.unitDisplay === "narrow" || /^[°%]/.test(this.#label)) this.#pattern = "-#¤"
    if (!/^en(-US)?$/.test(regional)) warnOnce("Intl.NumberFormat names units only as in en-US")
  }

  get format() {
    return (/** @type {any} */ value) => joinParts(this.formatToParts(value))
  }

  /** @param {any} value */
  formatToParts(value) {
    const { signDisplay, currencySign, style } = this.#options, number = Number(value)
    const [digits, zero] = typeof value === "bigint" || Number.isFinite(number)
      ? this.#formatFinite(toDecimal(value))
      : number ? [[{ type: "infinity", value: "∞" }], false]
        : [[{ type: "nan", value: "NaN" }], true]
    const negative = number < 0 || Object.is(number, -0)
    const signed = signDisplay === "always" || signDisplay === "auto" && negative ||
      !zero && (signDisplay === "exceptZero" || signDisplay === "negative" && negative)
    const pattern = signed && negative && currencySign === "accounting"
      ? `(${this.#pattern.replace("-", "")})` : this.#pattern
    const label = this.#singular && joinParts(digits) === "1" ? this.#singular : this.#label
    /** @type {Part[]} */
    const parts = []
    for (const c of pattern) {
      if (c === "#") parts.push(...digits)
      else if (c === "¤") parts.push({ type: style, value: label })
      else if (c !== "-") parts.push({ type: c === "%" ? "percentSign" : "literal", value: c })
      else if (signed && negative) parts.push({ type: "minusSign", value: this.#symbols.minus })
      else if (signed) parts.push({ type: "plusSign", value: "+" })
    }
    return parts
  }

  /** Returns the power of ten that the notation takes out. @param {number} point */
  #chooseExponent(point) {
    const { notation } = this.#options, thousands = Math.floor((point - 1) / 3) * 3
    return notation === "standard" ? 0 : notation === "scientific" ? point - 1
      : notation === "engineering" ? thousands : Math.min(Math.max(thousands, 0), 12)
  }

  /** @param {Decimal} number @returns {[parts: Part[], roundsToZero: boolean]} */
  #formatFinite(number) {
    const o = this.#options, { sizes, group, decimal, digits, minus } = this.#symbols
    if (o.style === "percent" && number.digits) number.point += 2
    let exponent = this.#chooseExponent(number.point)
    const round = () => roundDigits({ ...number, point: number.point - exponent }, o)
    // Rounding can reach the next power: 999,999 is 1M.
    if (o.notation !== "standard") exponent = this.#chooseExponent(round()[2].point + exponent)
    const [whole, fraction, rounded] = round()
    /** @type {Part[]} */
    const parts = []
    const add = (/** @type {string} */ type, text = "") => parts.push(
      { type, value: digits[0] === "0" ? text : text.replace(/\d/g, (d) => digits[+d]) })
    let end = whole.length
    for (let size = sizes[0]; whole.length >= this.#groupsFrom && end > size; size = sizes[1]) {
      add("integer", whole.slice(end - size, end))
      add("group", group)
      end -= size
    }
    add("integer", whole.slice(0, end))
    parts.reverse()
    if (fraction) {
      add("decimal", decimal)
      add("fraction", fraction)
    }
    if (o.notation === "scientific" || o.notation === "engineering") {
      add("exponentSeparator", "E")
      if (exponent < 0) add("exponentMinusSign", minus)
      add("exponentInteger", `${Math.abs(exponent)}`)
    } else if (exponent > 0) {
      if (o.compactDisplay === "long") add("literal", " ")
      add("compact", COMPACT[o.compactDisplay][exponent / 3 - 1])
    }
    return [parts, rounded.digits === ""]
  }

  formatRange() {
    throw unsupported("Intl.NumberFormat.formatRange")
  }

  resolvedOptions() {
    return dropUnset(this.#options)
  }
}
