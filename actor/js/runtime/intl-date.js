// Intl.DateTimeFormat, for the Gregorian calendar.
import { unsupported, warnOnce } from "./host.js"
import {
  chooseLocale, dropUnset, joinParts, readChoice, readInteger, warnUnless,
} from "./intl-options.js"
import { buildPattern, findLocale, getPatterns, namesMonth } from "./intl-patterns.js"
import { findZone, nameZone, readZone } from "./intl-zone.js"

/** @typedef {import("./intl-options.js").Options} Options */

const MONTHS = ["January", "February", "March", "April", "May", "June", "July", "August",
  "September", "October", "November", "December"]
const WEEKDAYS = ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"]
/** @type {Options} */
const ERAS = { long: ["Before Christ", "Anno Domini"], short: ["BC", "AD"], narrow: ["B", "A"] }
/** @type {Options} */
const LETTERS = { short: 3, narrow: 1 }
/** @type {Options} */
const TYPES = { G: "era", y: "year", M: "month", N: "month", d: "day", E: "weekday", h: "hour",
  m: "minute", s: "second", S: "fractionalSecond", a: "dayPeriod", z: "timeZoneName" }

const NAME = "narrow short long", NUMBER = "numeric 2-digit", STYLE = "full long medium short"
const FIELDS = Object.entries({ weekday: NAME, era: NAME, year: NUMBER, month: `${NUMBER} ${NAME}`,
  day: NUMBER, hour: NUMBER, minute: NUMBER, second: NUMBER,
  timeZoneName: "short long shortOffset longOffset shortGeneric longGeneric" })

const DATE = { year: "numeric", month: "numeric", day: "numeric" }
const TIME = { hour: "numeric", minute: "numeric", second: "numeric" }
/** @type {Options} */
const DATE_STYLES = { short: DATE, medium: { ...DATE, month: "short" },
  long: { ...DATE, month: "long" }, full: { ...DATE, month: "long", weekday: "long" } }
/** @type {Options} */
const TIME_STYLES = { short: { ...TIME, second: undefined }, medium: TIME,
  long: { ...TIME, timeZoneName: "short" }, full: { ...TIME, timeZoneName: "long" } }

/**
 * Returns the styles or the fields that options ask for.
 * @param {Options} options @param {string} [method] of Date, which decides the default fields
 * @returns {Options}
 */
function readFields(options, method) {
  /** @type {Options} */
  const f = {}
  for (const [name, values] of FIELDS) f[name] = readChoice(options, name, values)
  f.fractionalSecondDigits = readInteger(options, "fractionalSecondDigits", 1, 3)
  const dateStyle = readChoice(options, "dateStyle", STYLE)
  const timeStyle = readChoice(options, "timeStyle", STYLE)
  if (dateStyle || timeStyle) {
    if (Object.values(f).some(Boolean)) {
      throw new TypeError("Invalid option : dateStyle and timeStyle exclude single fields")
    }
    return { dateStyle, timeStyle }
  }
  const hasDate = f.weekday ?? f.year ?? f.month ?? f.day
  const hasTime = f.hour ?? f.minute ?? f.second ?? f.fractionalSecondDigits
  if (method === "toLocaleDateString") return hasDate ? f : { ...f, ...DATE }
  if (method === "toLocaleTimeString") return hasTime ? f : { ...f, ...TIME }
  return hasDate || hasTime ? f : { ...f, ...DATE, ...method && TIME }
}

export class DateTimeFormat {
  /** @type {Options} */
  #options
  /** The options, with styles replaced by their fields. @type {Options} */
  #fields
  #locale
  #patterns
  #pattern

  /** @param {any} [locales] @param {Options} options @param {string} [method] see readFields */
  constructor(locales, options = {}, method = undefined) {
    const { name, regional, language, keys } = chooseLocale(locales), exact = findLocale(regional)
    // Most of the English-speaking world writes the day first.
    this.#locale = exact ?? findLocale(language === "en" ? "en-GB" : language) ?? "en-US"
    const p = this.#patterns = getPatterns(this.#locale), asked = readFields(options, method)
    let hourCycle = readChoice({ hourCycle: options.hourCycle ?? keys.hc }, "hourCycle",
      "h11 h12 h23 h24") ?? p.cycle
    if (options.hour12 !== undefined) {
      hourCycle = !options.hour12 ? "h23" : language === "ja" ? "h11" : "h12"
    }
    this.#options = { locale: exact ? name : this.#locale, calendar: "gregory",
      numberingSystem: "latn", timeZone: findZone(options.timeZone),
      ...(asked.hour || asked.timeStyle) && { hourCycle, hour12: hourCycle < "h2" }, ...asked }
    const f = this.#fields =
      { ...this.#options, ...DATE_STYLES[asked.dateStyle], ...TIME_STYLES[asked.timeStyle] }
    this.#pattern = buildPattern(p, f)

    if (!exact) warnOnce(`Intl.DateTimeFormat lacks this locale, and uses ${this.#locale}`)
    else if (language !== "en" && (namesMonth(f) || f.weekday || f.era)) {
      warnOnce("Intl.DateTimeFormat has the names of months, weekdays and eras only in English")
    }
    warnUnless("DateTimeFormat", "calendar", options.calendar ?? keys.ca, "gregory")
    warnUnless("DateTimeFormat", "numberingSystem", options.numberingSystem ?? keys.nu, "latn")
    warnUnless("DateTimeFormat", "dayPeriod", options.dayPeriod)
  }

  get format() {
    return (/** @type {any} */ date) => joinParts(this.formatToParts(date))
  }

  /** @param {any} date */
  formatToParts(date = Date.now()) {
    const time = new Date(+date).getTime()
    if (Number.isNaN(time)) throw new RangeError("Invalid time value")
    const zone = readZone(this.#fields.timeZone, time), local = new Date(time + zone[0] * 1000)
    return this.#pattern.map((piece) => {
      const type = TYPES[piece[0]]
      if (type === undefined) return { type: "literal", value: piece.replaceAll("'", "") }
      const value = piece === "z" ? nameZone(zone, this.#fields.timeZoneName, this.#locale)
        : `${this.#formatField(piece[0], local)}`
      return { type, value: piece.length === 2 ? `0${value}`.slice(-2) : value }
    })
  }

  /** @param {string} letter @param {Date} local has the zone's time as its UTC */
  #formatField(letter, local) {
    const f = this.#fields
    switch (letter) {
    case "G": return ERAS[f.era][+(local.getUTCFullYear() > 0)]
    case "y": return Math.max(local.getUTCFullYear(), 1 - local.getUTCFullYear())
    case "M": return local.getUTCMonth() + 1
    case "N": {
      const name = MONTHS[local.getUTCMonth()].slice(0, LETTERS[f.month])
      return name === "Sep" && !this.#patterns.monthFirst ? "Sept" : name
    }
    case "d": return local.getUTCDate()
    case "E": return WEEKDAYS[local.getUTCDay()].slice(0, LETTERS[f.weekday])
    case "h": return local.getUTCHours() % (f.hour12 ? 12 : 24) ||
      (f.hourCycle === "h12" ? 12 : f.hourCycle === "h24" ? 24 : 0)
    case "m": return local.getUTCMinutes()
    case "s": return local.getUTCSeconds()
    case "S": return `${1000 + local.getUTCMilliseconds()}`.slice(1, 1 + f.fractionalSecondDigits)
    default: return this.#patterns.periods[+(local.getUTCHours() >= 12)]
    }
  }

  formatRange() {
    throw unsupported("Intl.DateTimeFormat.formatRange")
  }

  resolvedOptions() {
    return dropUnset(this.#options)
  }
}
