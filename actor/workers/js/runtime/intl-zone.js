// Time zones, and their names in English.
import { host, warnOnce } from "./host.js"

/** Returns the usual spelling of a zone, or throws. @param {unknown} zone */
export function findZone(zone = "UTC") {
  const given = `${zone}`
  if (/^(etc\/)?(utc|uct|gmt([+-]?0)?|zulu|universal|greenwich)$/i.test(given)) return "UTC"
  const offset = /^([+-](?:[01]\d|2[0-3]))(?::?([0-5]\d))?$/.exec(given)
  const name = offset ? `${offset[1]}:${offset[2] ?? "00"}` : host.findZone(given)
  if (name === null) throw new RangeError(`Invalid time zone specified: ${given}`)
  return name
}

/**
 * @param {string} zone of findZone @param {number} time
 * @returns {[seconds: number, abbreviation: string]}
 */
export function readZone(zone, time) {
  if (zone === "UTC") return [0, zone]
  if (zone[3] !== ":") return host.readZone(zone, time)
  return [(zone[0] === "-" ? -60 : 60) * (60 * +zone.slice(1, 3) + +zone.slice(4)), ""]
}

const AMERICA = /^en(-US|-CA)?$/, EUROPE = /^(en-GB|es|es-ES|(it|nl|pl|sv)(-..)?)$/

/**
 * Abbreviations are ambiguous, so each entry has its standard offset in hours. Then come the name,
 * and the locales that use the abbreviations.
 * @type {[standard: string, summer: string, number, string, RegExp?][]}
 */
const NAMES = [
  ["UTC", "", 0, "Coordinated Universal", /./], ["GMT", "", 0, "Greenwich Mean", /^en/],
  ["", "BST", 0, "British Summer", /^en-GB/], ["AST", "ADT", -4, "Atlantic *", AMERICA],
  ["EST", "EDT", -5, "Eastern *", AMERICA], ["CST", "CDT", -6, "Central *", AMERICA],
  ["MST", "MDT", -7, "Mountain *", AMERICA], ["PST", "PDT", -8, "Pacific *", AMERICA],
  ["AKST", "AKDT", -9, "Alaska *", AMERICA], ["HST", "HDT", -10, "Hawaii-Aleutian *", AMERICA],
  ["WET", "WEST", 0, "Western European *", EUROPE], ["IST", "", 5.5, "India *", /^en-IN/],
  ["CET", "CEST", 1, "Central European *", EUROPE], ["JST", "", 9, "Japan *", /^ja/],
  ["EET", "EEST", 2, "Eastern European *", EUROPE], ["KST", "", 9, "Korean *"],
  ["CST", "", 8, "China *"], ["AWST", "", 8, "Australian Western *", /^en-AU/],
  ["ACST", "ACDT", 9.5, "Australian Central *", /^en-AU/],
  ["AEST", "AEDT", 10, "Australian Eastern *", /^en-AU/],
  ["NZST", "NZDT", 12, "New Zealand *", /^en-AU/],
]

/** @param {number} offset in seconds @param {boolean} long */
function formatOffset(offset, long) {
  const clock = new Date(Math.abs(offset) * 1000).toISOString().slice(11, 19).replace(/:00$/, "")
  return `GMT${offset < 0 ? "-" : "+"}${long ? clock : clock.replace(/^0|:00$/g, "")}`
}

/**
 * @param {[number, string]} reading of readZone
 * @param {string} style the option timeZoneName @param {string} locale
 */
export function nameZone([offset, abbreviation], style, locale) {
  const long = style.startsWith("long")
  if (style.endsWith("Offset") || abbreviation === "") return formatOffset(offset, long)
  const [, summer, , name, locales] = NAMES.find(([standard, summer, hours]) =>
    abbreviation === standard && offset === hours * 3600 ||
    abbreviation === summer && offset === (hours + 1) * 3600) ?? []
  if (style === "short") return locales?.test(locale) ? abbreviation : formatOffset(offset, false)
  if (style === "long" && name !== undefined && locale.startsWith("en")) {
    const season = abbreviation !== summer ? "Standard" : /DT$/.test(summer) ? "Daylight" : "Summer"
    return `${name.replace("*", season)} Time`
  }
  warnOnce("Intl.DateTimeFormat lacks this timeZoneName, and writes the zone's offset")
  return formatOffset(offset, long)
}
