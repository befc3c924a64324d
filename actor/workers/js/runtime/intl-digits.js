// Rounds numbers as Intl does: in decimal, so 1.005 becomes 1.01.
import { readChoice, readInteger } from "./intl-options.js"

/** @typedef {import("./intl-options.js").Options} Options */

/**
 * A finite number: 0.digits times ten to the power of point. digits has no leading zero.
 * @typedef {{ negative: boolean, digits: string, point: number }} Decimal
 */

/** @param {any} value a number, a BigInt or a text; it must be finite @returns {Decimal} */
export function toDecimal(value) {
  const exact = typeof value === "bigint" ||
    typeof value === "string" && /^-?\d+(\.\d+)?$/.test(value)
  const text = exact ? `${value}` : Object.is(+value, -0) ? "-0" : `${+value}`
  const negative = text[0] === "-", [mantissa, exponent = 0] = text.slice(+negative).split("e")
  const [whole, fraction = ""] = mantissa.split(".")
  const digits = (whole + fraction).replace(/^0+/, "")
  return { negative, digits, point: digits ? digits.length - fraction.length + +exponent : 1 }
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
 * Rounds to a number of places after the point, which may be negative.
 * @param {Decimal} number @param {number} places @param {Options} options @returns {Decimal}
 */
function round(number, places, { roundingMode, roundingIncrement }) {
  const { negative } = number, excess = number.digits.length - number.point - places
  if (excess <= 0 && roundingIncrement === 1) return number
  const all = BigInt(number.digits + "0".repeat(Math.max(-excess, 0)))
  const step = BigInt(roundingIncrement + "0".repeat(Math.max(excess, 0)))
  const steps = all / step, twice = all % step * 2n
  const direction = roundingMode.replace("half", "").toLowerCase()
  const away = roundingMode.startsWith("half") && twice !== step ? twice > step
    : twice > 0n && (direction === "even" ? steps % 2n === 1n
      : direction === "expand" || direction === (negative ? "floor" : "ceil"))
  const digits = `${(steps + BigInt(away)) * BigInt(roundingIncrement) || ""}`
  return { negative, digits, point: digits ? digits.length - places : 1 }
}

/**
 * Returns the digits before and after the point, and the rounded number.
 * @param {Decimal} number @param {Options} o of readDigitOptions
 * @returns {[string, string, Decimal]}
 */
export function roundDigits(number, o) {
  const places = o.maximumSignificantDigits - number.point
  const bySignificance = o.roundingPriority === "auto" ? o.maximumFractionDigits === undefined
    : places >= o.maximumFractionDigits === (o.roundingPriority === "morePrecision")
  const rounded = round(number, bySignificance ? places : o.maximumFractionDigits, o)
  const { digits, point } = rounded
  const whole = point > 0 ? digits.slice(0, point).padEnd(point, "0") : "0"
  let fraction = (point > 0 ? digits.slice(point) : "0".repeat(-point) + digits).replace(/0+$/, "")
  if (fraction || o.trailingZeroDisplay === "auto") {
    fraction = fraction.padEnd(
      bySignificance ? o.minimumSignificantDigits - point : o.minimumFractionDigits, "0")
  }
  return [whole.padStart(o.minimumIntegerDigits, "0"), fraction, rounded]
}
