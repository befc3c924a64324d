// The week of each region, as in Unicode's CLDR. Days run from 1, Monday, to 7.

/** @typedef {import("./intl-options.js").Options} Options */

const DAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"]

/** The regions whose week does not begin on Monday. @type {[number, string][]} */
const FIRST_DAYS = [
  [5, "MV"],
  [6, "AF BH DJ DZ EG IQ IR JO KW LY OM QA SD SY"],
  [7, "AG AS BD BR BS BT BW BZ CA CO DM DO ET GT GU HK HN ID IL IN IS JM JP KE KH KR LA MH MM " +
    "MO MT MX MZ NI NP PA PE PH PK PR PT PY SA SG SV TH TT TW UM US VE VI WS YE ZA ZW"],
]

/** The regions whose weekend is not Saturday and Sunday. @type {[number[], string][]} */
const WEEKENDS = [
  [[4, 5], "AF"],
  [[5], "IR"],
  [[5, 6], "BH DZ EG IL IQ JO KW LY OM QA SA SD SY YE"],
  [[7], "IN UG"],
]

/** @param {string} region @param {Options} keys of the locale's Unicode extension */
export function describeWeek(region, keys) {
  region = keys.rg?.slice(0, 2).toUpperCase() ?? region
  /** @type {<T>(table: [T, string][]) => T | undefined} */
  const find = (table) => table.find(([, regions]) => regions.split(" ").includes(region))?.[0]
  const usual = keys.ca === "iso8601" ? 1 : find(FIRST_DAYS) ?? 1
  return { firstDay: DAYS.indexOf(keys.fw) + 1 || usual, weekend: [...find(WEEKENDS) ?? [6, 7]] }
}
