// The patterns and names of workerd's locales, which internal/intl/testdata/record.js has recorded.
// Its functions show the shape of each section. In a pattern, # stands for digits or an item.
import { host, warnOnce } from "./host.js"
import { parseLocales } from "./intl-options.js"

/** @typedef {import("./intl-options.js").Options} Options */

/** The sections that were read lately. A server may meet all locales. @type {Map<string, any>} */
const sections = new Map(), MOST_SECTIONS = 64

/** @param {string} locale of resolveLocale @param {string} section @returns {Options} */
export function readSection(locale, section) {
  const key = `${locale}/${section}`
  if (!sections.has(key)) {
    if (sections.size >= MOST_SECTIONS) sections.clear()
    sections.set(key, JSON.parse(host.readLocale(locale, section)))
  }
  return sections.get(key)
}

/** The latest results of findRecorded: a sandbox must ask the node. @type {Map<string, string>} */
const found = new Map()

/** Returns the longest beginning of a locale that has data, or "". @param {string} locale */
export function findRecorded(locale) {
  let name = found.get(locale)
  if (name === undefined) {
    name = locale
    while (name && !host.readLocale(name, "defaults")) name = name.replace(/(^|-)\w+$/, "")
    if (found.size >= MOST_SECTIONS) found.clear()
    found.set(locale, name)
  }
  return name
}

/** Returns the first of some locales that has data, with its keys. @param {any} locales */
export function resolveLocale(locales) {
  const given = parseLocales(locales)
  for (const { name, keys } of given) {
    const recorded = findRecorded(name)
    if (recorded) return { name: recorded, keys }
  }

  if (given.some(({ language }) => language.length <= 3 && language !== "und")) {
    warnOnce("Intl lacks a locale, as workerd does, and uses en-US; V8 has more locales")
  }
  return { name: "en-US", keys: /** @type {Options} */ ({}) }
}

/** The zero of each numbering system. @type {Options} */
const ZEROS = { __proto__: null, latn: "0", arab: "٠", arabext: "۰", beng: "০", deva: "०",
  fullwide: "０", gujr: "૦", guru: "੦", khmr: "០", knda: "೦", laoo: "໐", mlym: "൦", mymr: "၀",
  tamldec: "௦", telu: "౦", thai: "๐", tibt: "༠" }

/** @param {{ name: string, keys: Options }} locale @param {Options} options @returns {string} */
export function chooseSystem({ name, keys }, options) {
  const system = options.numberingSystem ?? keys.nu
  if (ZEROS[system]) return system
  if (system !== undefined) warnOnce("Intl lacks a numberingSystem, and uses the locale's digits")
  return readSection(name, "defaults").numberingSystem
}

/** @param {string} text has Latin digits @param {string} system of chooseSystem */
export function writeDigits(text, system) {
  if (system === "latn") return text
  const zero = ZEROS[system].charCodeAt(0)
  let written = ""
  for (const c of text) written += c >= "0" && c <= "9" ? String.fromCharCode(zero + +c) : c
  return written
}

/**
 * Returns the pattern for a number's plural category.
 * @param {Options} forms @param {string} locale @param {string} whole @param {string} fraction
 * @returns {string}
 */
export const choosePlural = (forms, locale, whole, fraction) =>
  forms[host.selectPlural(locale, false, whole, fraction)] ?? forms.other ?? Object.values(forms)[0]
