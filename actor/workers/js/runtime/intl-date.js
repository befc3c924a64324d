// Intl.DateTimeFormat, for the Gregorian calendar and the locale's own.
import { unsupported } from "./host.js"
import { chooseSystem, readSection, resolveLocale, writeDigits } from "./intl-data.js"
import { dropUnset, joinParts, readChoice, readInteger, warnUnless } from "./intl-options.js"
import { buildPattern } from "./intl-patterns.js"
import { findZone, nameZone, readZone } from "./intl-zone.js"

/** @typedef {import("./intl-options.js").Options} Options */

const NAME = "narrow short long", NUMBER = "numeric 2-digit", STYLE = "full long medium short"
const FIELDS = Object.entries({ weekday: NAME, era: NAME, year: NUMBER, month: `${NUMBER} ${NAME}`,
  day: NUMBER, hour: NUMBER, minute: NUMBER, second: NUMBER,
  timeZoneName: "short long shortOffset longOffset shortGeneric longGeneric" })

const DATE = { year: "numeric", month: "numeric", day: "numeric" }
const TIME = { hour: "numeric", minute: "numeric", second: "numeric" }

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

/** @param {string} locale @param {unknown} given */
function chooseCalendar(locale, given) {
  const own = readSection(locale, "defaults").calendar, calendar = `${given ?? own}`.toLowerCase()
  if (calendar === own || calendar === "gregory") return calendar
  if (calendar !== "iso8601") {
    throw unsupported(`The calendar "${calendar}" of Intl.DateTimeFormat on QuickJS`,
      "use --engine v8")
  }
  warnUnless("DateTimeFormat", "calendar", calendar) // it has the same days, in another order
  return "gregory"
}

const DAY = 86_400_000, PERSIAN_EPOCH = Date.UTC(622, 2, 21) / DAY

/** @param {Date} date @returns {number[]} year, month and day, by the cycle of 33 years */
function toPersian(date) {
  const days = Math.floor(+date / DAY) - PERSIAN_EPOCH
  const year = 1 + Math.floor((33 * days + 3) / 12053)
  const day = days - 365 * (year - 1) - Math.floor((8 * year + 21) / 33)
  return day < 6 * 31 ? [year, 1 + Math.floor(day / 31), 1 + day % 31]
    : [year, 1 + Math.floor((day - 6) / 30), 1 + (day - 6) % 30]
}

/** @param {Date} date @param {string} calendar @returns {Options} */
function readDay(date, calendar) {
  const [year, month, day] = calendar === "persian" ? toPersian(date)
    : [date.getUTCFullYear(), date.getUTCMonth() + 1, date.getUTCDate()]
  return { era: +(year > 0), month, day, weekday: date.getUTCDay(),
    year: calendar === "gregory" ? Math.max(year, 1 - year)
      : calendar === "buddhist" ? year + 543 : year }
}

export class DateTimeFormat {
  /** @type {Options} */
  #options
  #pattern

  /** @param {any} [locales] @param {Options} options @param {string} [method] see readFields */
  constructor(locales, options = {}, method = undefined) {
    const locale = resolveLocale(locales), { name, keys } = locale
    const calendar = chooseCalendar(name, options.calendar ?? keys.ca)
    const data = readSection(name, calendar), asked = readFields(options, method)
    let hourCycle = readChoice({ hourCycle: options.hourCycle ?? keys.hc }, "hourCycle",
      "h11 h12 h23 h24") ?? data.cycle
    if (options.hour12 !== undefined) hourCycle = options.hour12 ? data.cycle12 : "h23"

    this.#options = { locale: name, calendar, numberingSystem: chooseSystem(locale, options),
      timeZone: findZone(options.timeZone),
      ...(asked.hour || asked.timeStyle) && { hourCycle, hour12: hourCycle < "h2" }, ...asked }
    this.#pattern = buildPattern(data, this.#options)
    warnUnless("DateTimeFormat", "dayPeriod", options.dayPeriod)
  }

  get format() {
    return (/** @type {any} */ date) => joinParts(this.formatToParts(date))
  }

  /** @param {any} date */
  formatToParts(date = Date.now()) {
    const time = new Date(+date).getTime()
    if (Number.isNaN(time)) throw new RangeError("Invalid time value")

    const o = this.#options, zone = readZone(o.timeZone, time)
    const fields = this.#readTime(new Date(time + zone[0] * 1000))
    return this.#pattern.map(({ type, text, padded, names }) => {
      if (type === "timeZoneName") {
        const style = o.timeZoneName ?? (o.timeStyle === "full" ? "long" : "short")
        text = nameZone(zone, style, o.locale)
      }
      const n = fields[type]
      return { type, value: text ?? names?.[type === "month" ? n - 1 : n] ??
        writeDigits(padded ? `0${n}`.slice(-2) : `${n}`, o.numberingSystem) }
    })
  }

  /** @param {Date} local has the zone's time as its UTC @returns {Options} */
  #readTime(local) {
    const { calendar, hour12, hourCycle, fractionalSecondDigits = 0 } = this.#options
    return Object.assign(readDay(local, calendar), {
      dayPeriod: local.getUTCHours(),
      hour: local.getUTCHours() % (hour12 ? 12 : 24) ||
        (hourCycle === "h12" ? 12 : hourCycle === "h24" ? 24 : 0),
      minute: local.getUTCMinutes(),
      second: local.getUTCSeconds(),
      fractionalSecond: `${1000 + local.getUTCMilliseconds()}`.slice(1, 1 + fractionalSecondDigits),
    })
  }

  formatRange() {
    throw unsupported("Intl.DateTimeFormat.formatRange")
  }

  resolvedOptions() {
    return dropUnset(this.#options)
  }
}
