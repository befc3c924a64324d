// Rounds numbers as Intl does: in decimal, so 1.005 becomes 1.01.
import { readChoice, readInteger } from "./intl-options.js"

/** @typedef {import("./intl-options.js").Options} Options */

/**
 * A finite number: 0.digits times ten to the power of point. digits has no leading zero.
 * @typedef {{ negative: boolean, digits: string, point: number }} Decimal
 * @typedef {{ whole: string, fraction: string, rounded: Decimal }} Rounded
 */

/** @param {any} value a number, a BigInt or a text; it must be finite @returns {Decimal} */
export function toDecimal(value) {
  const exact = typeof value === "bigint" ||
    typeof value === "string" && /^-?\d+(\.\d+)?$/.test(value)
  const given = exact ? value : +value, text = "" + given
  const hasMinus = text[0] === "-", negative = hasMinus || given === 0 && 1 / given < 0
  const e = text.indexOf("e")
  const mantissa = hasMinus || e >= 0 ? text.slice(+hasMinus, e < 0 ? text.length : e) : text
  const dot = mantissa.indexOf("."), all = dot < 0 ? mantissa : mantissa.replace(".", "")

  let zeros = 0
  while (all[zeros] === "0") zeros++
  const digits = zeros ? all.slice(zeros) : all
  const point = (dot < 0 ? all.length : dot) - zeros + (e < 0 ? 0 : +text.slice(e + 1))
  return { negative, digits, point: digits ? point : 1 }
}

/**
 * Reads the options for digits. least and most are the default numbers of fraction digits.
 * @param {Options} options @param {number} least @param {number} most @returns {Options}
 */
export function readDigitOptions(options, least, most, compact = false) {
  const minimum = readInteger(options, "minimumFractionDigits", 0, 100)
  const maximum = readInteger(options, "maximumFractionDigits", minimum ?? 0, 100)
  const fewest = readInteger(options, "minimumSignificantDigits", 1, 21)
  const significant = readInteger(options, "maximumSignificantDigits", fewest ?? 1, 21)
  const priority = readChoice(options, "roundingPriority", "auto morePrecision lessPrecision")
  const both = (priority ?? "auto") !== "auto", bySignificance = !!(fewest ?? significant)
  if (compact && !both && !bySignificance && (minimum ?? maximum) === undefined) {
    return readDigitOptions({ ...options, maximumSignificantDigits: 2,
      roundingPriority: "morePrecision" }, 0, 0)
  }
  return {
    minimumIntegerDigits: readInteger(options, "minimumIntegerDigits", 1, 21) ?? 1,
    ...(both || !bySignificance) && {
      minimumFractionDigits: minimum ?? Math.min(least, maximum ?? least),
      maximumFractionDigits: maximum ?? Math.max(most, minimum ?? most),
    },
    ...(both || bySignificance) &&
      { minimumSignificantDigits: fewest ?? 1, maximumSignificantDigits: significant ?? 21 },
    roundingIncrement: readInteger(options, "roundingIncrement", 1, 5000) ?? 1,
    roundingMode: readChoice(options, "roundingMode",
      "ceil floor expand trunc halfCeil halfFloor halfExpand halfTrunc halfEven") ?? "halfExpand",
    roundingPriority: priority ?? "auto",
    trailingZeroDisplay:
      readChoice(options, "trailingZeroDisplay", "auto stripIfInteger") ?? "auto",
  }
}

/**
 * Reports whether a mode rounds away from zero. A mode that begins with "half" is asked only about
 * a tie.
 * @param {string} mode @param {boolean} negative @param {bigint} steps the result towards zero
 */
function roundsAway(mode, negative, steps) {
  switch (mode) {
    case "expand": case "halfExpand": return true
    case "ceil": case "halfCeil": return !negative
    case "floor": case "halfFloor": return negative
    default: return mode === "halfEven" && steps % 2n === 1n
  }
}

/**
 * Rounds to a number of places after the point, which may be negative.
 * @param {Decimal} number @param {number} places @param {Options} options @returns {Decimal}
 */
function round(number, places, options) {
  const excess = number.digits.length - number.point - places
  if (excess <= 0 && options.roundingIncrement === 1) return number

  const { negative } = number, { roundingMode, roundingIncrement } = options
  const all = BigInt(excess < 0 ? number.digits + "0".repeat(-excess) : number.digits)
  const increment = BigInt(roundingIncrement)
  const step = excess > 0 ? increment * 10n ** BigInt(excess) : increment
  const steps = all / step, twice = all % step * 2n
  const away = roundingMode.startsWith("half") && twice !== step ? twice > step
    : twice > 0n && roundsAway(roundingMode, negative, steps)
  const digits = `${(away ? steps + 1n : steps) * increment || ""}`
  return { negative, digits, point: digits ? digits.length - places : 1 }
}

/**
 * Returns the digits before and after the point, and the rounded number.
 * @param {Decimal} number @param {Options} o of readDigitOptions
 * @returns {Rounded}
 */
export function roundDigits(number, o) {
  const places = o.maximumSignificantDigits - number.point
  const bySignificance = o.roundingPriority === "auto" ? o.maximumFractionDigits === undefined
    : places >= o.maximumFractionDigits === (o.roundingPriority === "morePrecision")
  const rounded = round(number, bySignificance ? places : o.maximumFractionDigits, o)
  const { digits, point } = rounded
  let whole = point <= 0 ? "0"
    : point < digits.length ? digits.slice(0, point) : digits.padEnd(point, "0")
  if (o.minimumIntegerDigits > 1) whole = whole.padStart(o.minimumIntegerDigits, "0")
  let end = digits.length
  while (end > point && digits[end - 1] === "0") end--
  let fraction = point < 0 ? "0".repeat(-point) + digits.slice(0, end) : digits.slice(point, end)
  if (fraction || o.trailingZeroDisplay === "auto") {
    fraction = fraction.padEnd(
      bySignificance ? o.minimumSignificantDigits - point : o.minimumFractionDigits, "0")
  }
  return { whole, fraction, rounded }
}
