// The names of Intl.NumberFormat's units, in American English.

/**
 * Each unit's short name; then, if they differ from it, its narrow name and its short name as a
 * divisor. A short name that ends in "(s)" has a plural.
 * @type {Record<string, string | null>}
 */
const SYMBOLS = { __proto__: null, acre: "ac", bit: "bit", byte: "byte|B", celsius: "°C",
  centimeter: "cm", day: "day(s)|d|d", degree: "deg|°", fahrenheit: "°F|°", "fluid-ounce": "fl oz",
  foot: "ft|′", gallon: "gal|gal|gal US", gigabit: "Gb", gigabyte: "GB", gram: "g", hectare: "ha",
  hour: "hr|h|h", inch: "in|″", kilobit: "kb", kilobyte: "kB", kilogram: "kg", kilometer: "km",
  liter: "L", megabit: "Mb", megabyte: "MB", meter: "m", microsecond: "μs", mile: "mi",
  "mile-per-gallon": "mpg", "mile-per-hour": "mph", "mile-scandinavian": "smi", milliliter: "mL",
  millimeter: "mm", millisecond: "ms", minute: "min|m", month: "mth(s)|m|m", nanosecond: "ns",
  ounce: "oz", percent: "%", petabyte: "PB", pound: "lb|#", second: "sec|s|s", stone: "st",
  terabit: "Tb", terabyte: "TB", week: "wk(s)|w|w", yard: "yd", year: "yr(s)|y|y" }

/** The long names that are not the unit with an optional "s". @type {Record<string, string[]>} */
const IRREGULAR = { celsius: ["degree Celsius", "degrees Celsius"],
  fahrenheit: ["degree Fahrenheit", "degrees Fahrenheit"], foot: ["foot", "feet"],
  "fluid-ounce": ["fluid ounce", "fluid ounces"], inch: ["inch", "inches"],
  "mile-scandinavian": ["mile-scandinavian", "miles-scandinavian"],
  percent: ["percent", "percent"] }

/** These divisors keep their short name in the narrow display. */
const NEVER_NARROW = ["foot", "inch", "minute", "pound"]

/** @param {string} unit @param {string} display @returns {string[]} singular and plural */
function nameSimple(unit, display) {
  if (display === "long") return IRREGULAR[unit] ?? [unit, `${unit}s`]
  const [short, narrow = short] = `${SYMBOLS[unit]}`.split("|")
  return display === "narrow" ? [narrow, narrow]
    : [short.replace("(s)", ""), short.replace("(s)", "s")]
}

/** @param {string} unit @param {string} display */
function nameDivisor(unit, display) {
  if (display === "long") return ` per ${nameSimple(unit, display)[0]}`
  const [short, narrow = short, divisor = short] = `${SYMBOLS[unit]}`.split("|")
  return `/${display === "narrow" && !NEVER_NARROW.includes(unit) ? narrow : divisor}`
}

/**
 * Returns the singular and plural of a unit such as "meter" or "meter-per-second", if it is known.
 * @param {string} unit @param {string} display the option unitDisplay
 */
export function nameUnit(unit, display) {
  const parts = unit.split("-per-")
  if (parts.length > 2 || !parts.every((part) => SYMBOLS[part])) return undefined
  if (parts.length === 1 || SYMBOLS[unit] && display !== "long") return nameSimple(unit, display)
  return nameSimple(parts[0], display).map((name) => name + nameDivisor(parts[1], display))
}
