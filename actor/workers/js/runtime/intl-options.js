// The locales and options of Intl's classes.
import { warnOnce } from "./host.js"

/** @typedef {Record<string, any>} Options */
/** @typedef {{ type: string, value: string }} Part */

const TAG = new RegExp("^([a-z]{2,3}|[a-z]{5,8})(-[a-z]{4})?(-(?:[a-z]{2}|\\d{3}))?" +
  "((?:-(?:[a-z\\d]{5,8}|\\d[a-z\\d]{3}))*)" +
  "((?:-[a-wyz\\d](?:-[a-z\\d]{2,8})+)*(?:-x(?:-[a-z\\d]{1,8})+)?)$")

/** @typedef {ReturnType<typeof parseLocale>} Locale */

/** @param {unknown} tag */
export function parseLocale(tag) {
  if (typeof tag !== "string" && Object(tag) !== tag) {
    throw new TypeError("Language ID should be string or object.")
  }
  const match = TAG.exec(`${tag}`.toLowerCase())
  if (match === null) throw new RangeError("Incorrect locale information provided")
  const [, language, script = "", region = "", variants, extensions] = match
  const titled = script.replace(/\w/, (c) => c.toUpperCase()), upper = region.toUpperCase()
  const name = language + titled + upper + variants
  /** The keys of the Unicode extension, as in en-u-hc-h23. @type {Options} */
  const keys = {}
  const unicode = /-u((-\w{2,})+)/.exec(extensions)?.[1] ?? ""
  for (const [, key, value] of unicode.matchAll(/-(\w\w)\b((?:-\w{3,})*)/g)) {
    keys[key] = value.slice(1) || "true"
  }
  return { language, script: titled.slice(1), region: upper.slice(1), variants,
    regional: language + upper, name, tag: name + extensions, keys }
}

/** @param {any} locales */
export const parseLocales = (locales = []) =>
  Array.from(typeof locales === "string" || locales.baseName ? [locales] : locales, parseLocale)

/** Returns the first of the locales. Programs write "default" for none. @param {any} locales */
export const chooseLocale = (locales) =>
  parseLocales(locales).find(({ language }) => language.length <= 3 && language !== "und") ??
    parseLocale("en-US")

/**
 * Returns an option that has one of some values, or undefined.
 * @param {Options} options @param {string} name @param {string} values separated by spaces
 */
export function readChoice(options, name, values) {
  if (options[name] === undefined) return undefined
  const value = `${options[name]}`
  if (values.split(" ").includes(value)) return value
  throw new RangeError(`Value ${value} out of range for Intl options property ${name}`)
}

/** @param {Options} options @param {string} name @param {number} least @param {number} most */
export function readInteger(options, name, least, most) {
  if (options[name] === undefined) return undefined
  const value = Number(options[name])
  if (value >= least && value <= most) return Math.floor(value)
  throw new RangeError(`${name} value is out of range.`)
}

/**
 * Warns of an option, unless it is unset or has one of the values that are honoured.
 * @param {string} type @param {string} name @param {unknown} value @param {unknown[]} honoured
 */
export function warnUnless(type, name, value, ...honoured) {
  if (value === undefined || honoured.includes(value)) return
  warnOnce(`the option ${name} of Intl.${type} is ignored`)
}

/** @param {Options} options */
export const dropUnset = (options) =>
  Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined))

/** @param {Part[]} parts */
export const joinParts = (parts) => parts.reduce((text, part) => text + part.value, "")
