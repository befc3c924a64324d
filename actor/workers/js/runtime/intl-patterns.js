// Puts the recorded patterns of dates and times together. A field in a pattern is {type}, {type:2}
// with two digits, or {type@N} with the Nth list of names.

/** @typedef {import("./intl-options.js").Options} Options */

/** @param {(string | undefined)[]} values */
const toKey = (...values) => values.map((value) => value?.slice(0, 3)).join()

/** @param {Options} data @param {Options} o */
function buildDate(data, { weekday, year, month, day, era }) {
  const date = weekday || year || month || day ? data.dates[toKey(weekday, year, month, day)] : ""
  if (!era) return date

  const [field] = /** @type {string[]} */ (data.eras[era].match(/\{era.*?\}/))
  if (date.includes("{era")) return date.replace(/\{era.*?\}/, field)
  return (data.eras[era].startsWith(field) ? `${field} ${date}` : `${date} ${field}`).trim()
}

/** @param {Options} data @param {Options} o @param {string} cycle */
function buildTime(data, { hour, minute, second, timeZoneName }, cycle) {
  if (!(hour || minute || second)) return timeZoneName ? "{timeZoneName}" : ""
  return data.times[toKey(hour, minute, second, cycle, timeZoneName && "short")]
}

/** @param {Options} data @param {Options} o @param {string} cycle @returns {string} */
function buildFields(data, o, cycle) {
  if (o.weekday && o.hour && !(o.era || o.year || o.month || o.day)) {
    return data.weekdayTimes[toKey(o.weekday, o.hour, o.minute, o.second, cycle)] +
      (o.timeZoneName ? " {timeZoneName}" : "")
  }

  const date = buildDate(data, o), time = buildTime(data, o, cycle)
  if (!date || !time) return date || time
  const glue = o.month === "long" ? +!o.weekday : o.month === "short" ? 2 : 3
  return data.glues[glue].replace("{date}", date).replace("{time}", time)
}

/**
 * Returns the pieces of the pattern for some options.
 * @param {Options} data a calendar's section @param {Options} o the resolved options
 * @returns {{ type: string, text?: string, padded?: boolean, names?: string[] }[]}
 */
export function buildPattern(data, o) {
  const cycle = o.hour12 ? "h12" : "h23"
  /** @type {string} */
  let pattern = o.dateStyle || o.timeStyle ? data.styles[toKey(o.dateStyle, o.timeStyle, cycle)]
    : buildFields(data, o, cycle)
  if (o.fractionalSecondDigits) {
    pattern = o.second ? pattern.replace(/\{second.*?\}/, `$&${data.point}{fractionalSecond}`)
      : `${pattern} {fractionalSecond}`.trim()
  }

  return Array.from(pattern.matchAll(/\{(\w+)(?:(:2)|@(\d+))?\}|[^{]+/g),
    ([text, type, padded, list]) => type === undefined ? { type: "literal", text }
      : { type, padded: !!padded, names: list && data.names[list].split("|") })
}
