// The patterns of dates and times. x/text has none, so there are numeric ones for common locales,
// and names only in English.
//
// Letters: G era, y year, M month, N its name, d day, E weekday, h hour, m minute, s second,
// S its fraction, a AM or PM, z zone. A doubled letter has two digits. Quotes mark literal text.

/** @typedef {import("./intl-options.js").Options} Options */

/** dates has the whole date, month and day, year and month, and the short style. */
const COMMON = { dates: "dd/MM/y|dd/MM|MM/y|dd/MM/y", glue: ", ", cycle: "h23", hour: "hh",
  twelve: "# a", periods: ["AM", "PM"], hourAlone: "", units: "", monthFirst: false }

/** @typedef {typeof COMMON} Patterns */

const DOTTED = ["a.m.", "p.m."], CHINESE = { dates: "y/M/d|M/d|y/M|y/M/d", glue: " ", twelve: "a#",
  periods: ["上午", "下午"], units: "年月日" }

/** A language alone stands for its first locale. @type {Record<string, Partial<Patterns>>} */
const LOCALES = {
  "en-US": { dates: "M/d/y|M/d|M/y|M/d/yy", cycle: "h12", monthFirst: true },
  "en-CA": { dates: "y-MM-dd|MM-dd|y-MM|y-MM-dd", cycle: "h12", periods: DOTTED, monthFirst: true },
  "en-GB": { periods: ["am", "pm"] },
  "en-AU": { dates: "dd/MM/y|d/M|MM/y|d/M/yy", cycle: "h12", periods: ["am", "pm"] },
  "en-IN": { dates: "d/M/y|dd/MM|MM/y|dd/MM/yy", cycle: "h12", periods: ["am", "pm"] },
  "cs-CZ": { dates: "d. M. y|d. M.|M/y|dd.MM.yy", glue: " ", hour: "h", periods: ["dop.", "odp."] },
  "de-DE": { dates: "d.M.y|d.M.|M/y|dd.MM.yy", hourAlone: "' Uhr'" },
  "es-ES": { dates: "d/M/y|d/M|M/y|d/M/yy", hour: "h", periods: ["a. m.", "p. m."] },
  "fr-FR": { glue: " ", hourAlone: "' h'" },
  "it-IT": { dates: "dd/MM/y|dd/MM|MM/y|dd/MM/yy" },
  "ja-JP": { dates: "y/M/d|M/d|y/M|y/MM/dd", glue: " ", hour: "h", twelve: "a#",
    periods: ["午前", "午後"], units: "年月日", hourAlone: "時" },
  "ko-KR": { dates: "y. M. d.|M. d.|y. M.|yy. M. d.", glue: " ", cycle: "h12", twelve: "a #",
    periods: ["오전", "오후"], units: "년월일", hourAlone: "시" },
  "nl-NL": { dates: "d-M-y|d-M|M-y|dd-MM-y", periods: DOTTED },
  "pl-PL": { dates: "d.MM.y|d.MM|MM.y|d.MM.y" },
  "pt-BR": {},
  "ru-RU": { dates: "dd.MM.y|dd.MM|MM.y|dd.MM.y" },
  "sv-SE": { dates: "y-MM-dd|d/M|y-MM|y-MM-dd", glue: " ", periods: ["fm", "em"] },
  "tr-TR": { dates: "dd.MM.y|d/M|MM/y|d.MM.y", glue: " ", twelve: "a #", periods: ["ÖÖ", "ÖS"] },
  "uk-UA": { dates: "dd.MM.y|dd.MM|MM.y|dd.MM.yy", periods: ["дп", "пп"] },
  "zh-CN": { ...CHINESE, hourAlone: "时" },
  "zh-TW": { ...CHINESE, cycle: "h12", hourAlone: "時" },
}

/** Returns the locale that has the patterns for a name, if any does. @param {string} name */
export const findLocale = (name) =>
  name in LOCALES ? name : Object.keys(LOCALES).find((key) => key.startsWith(`${name}-`))

/** @param {string} locale of findLocale @returns {Patterns} */
export const getPatterns = (locale) => ({ ...COMMON, ...LOCALES[locale] })

/** @param {Options} fields */
export const namesMonth = ({ month }) => month === "long" || month === "short" || month === "narrow"

/** @param {Patterns} p @param {Options} f */
function buildDate(p, f) {
  const [whole, monthDay, yearMonth, short] = p.dates.split("|")
  if (f.dateStyle === "short") return short
  const named = namesMonth(f)
  let date
  if (named && f.day) {
    date = p.monthFirst ? (f.year ? "N d, y" : "N d") : (f.year ? "d N y" : "d N")
  } else if (f.month && !named && (f.day || f.year)) {
    date = !f.year ? monthDay : f.day ? whole : yearMonth
  } else {
    date = [f.month && (named ? "N" : "M"), f.day && "d", f.year && "y"].filter(Boolean).join(" ")
    if (date.length === 1) date += p.units.charAt("yMd".indexOf(date))
  }
  if (f.year === "2-digit") date = date.replace("y", "yy")
  if (f.month === "2-digit") date = date.replace(/M+/, "MM")
  if (f.day === "2-digit") date = date.replace(/d+/, "dd")
  if (f.era) date = `${date} G`.trim()
  if (!f.weekday) return date
  return `E${f.month && (p.monthFirst || f.year) ? "," : ""} ${date}`.trim()
}

/** @param {Patterns} p @param {Options} f */
function buildTime(p, f) {
  let hour = f.hour === "2-digit" ? "hh" : f.hour12 ? "h" : p.hour
  // ICU keeps the locale's leading zero only if the request matches its pattern exactly.
  if (f.hour === "numeric" && p.cycle === "h23" && !f.timeStyle && !f.weekday &&
    (f.minute === "2-digit" || f.timeZoneName)) hour = "h"
  let time = [f.hour && hour, f.minute && (f.hour || f.second ? "mm" : "m"),
    f.second && (f.minute ? "ss" : "s")].filter(Boolean).join(":")
  if (time === hour && (!f.hour12 || p.twelve !== COMMON.twelve)) time += p.hourAlone
  if (f.fractionalSecondDigits) time += f.second ? ".S" : "S"
  if (f.hour12) time = p.twelve.replace("#", time)
  return f.timeZoneName ? `${time} z`.trim() : time
}

/** Returns the letters and literal texts for some fields. @param {Patterns} p @param {Options} f */
export function buildPattern(p, f) {
  const date = buildDate(p, f), time = buildTime(p, f)
  const glue = !date || !time ? "" : f.month === "long" ? "' at '"
    : date === "E" && f.hour ? " " : p.glue
  return (date + glue + time).match(/'.*?'|([a-z])\1?|[^a-z']+/gi) ?? []
}
