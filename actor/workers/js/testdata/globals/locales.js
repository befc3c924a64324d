// Formats dates, amounts and phrases in many locales, with the options that programs choose.

const LOCALES = `en en-US en-GB en-AU en-CA en-IN en-ZA en-NZ en-IE en-DE de de-DE de-AT de-CH fr
  fr-CA fr-CH es es-MX es-AR it pt pt-PT nl da nb-NO sv fi pl cs sk hu ro bg el ru uk tr lt hr he ar
  ar-EG fa hi mr th vi id ja ko zh-CN zh-TW zh-HK sr-Latn is`.split(/\s+/)

const numeric = "numeric", two = "2-digit", long = "long", short = "short"
const DATES = [{}, { dateStyle: "full" }, { dateStyle: "medium", timeStyle: short },
  { dateStyle: short, timeStyle: "medium" }, { year: numeric, month: long, day: numeric },
  { weekday: short, month: short, day: numeric }, { month: long }, { weekday: long },
  { year: numeric, month: two, day: two, hour: two, minute: two }, { hour: numeric, minute: two },
  { hour: two, minute: two, second: two, hour12: false }, { hour: numeric, hour12: true },
  { year: numeric, month: long, calendar: "gregory", numberingSystem: "latn" }]
const TIMES = ["2024-03-05T14:07:09Z", "2031-09-21T00:30:00Z"].map(Date.parse)

const money = (currency, more) => ({ style: "currency", currency, ...more })
const NUMBERS = [{}, { style: "percent", useGrouping: false }, { notation: "compact" },
  { notation: "compact", compactDisplay: long }, money("EUR"), money("USD"), money("JPY"),
  money("CHF", { currencySign: "accounting", useGrouping: false }), { signDisplay: "always" }]
const AMOUNTS = [1234.5, -2_000_000, 5.6e9]

const formatAll = (format, values) => values.map((value) => format.format(value)).join(" ; ")

function describe(locale) {
  const relative = new Intl.RelativeTimeFormat(locale, { numeric: "auto" })
  return [
    new Date(TIMES[0]).toLocaleString(locale),
    ...DATES.map((options) => formatAll(new Intl.DateTimeFormat(locale, options), TIMES)),
    ...NUMBERS.map((options) => formatAll(new Intl.NumberFormat(locale, options), AMOUNTS)),
    [[-1, "day"], [2, "hours"], [-5, "minutes"], [21, "years"]]
      .map(([n, unit]) => relative.format(n, unit)).join(" ; "),
    formatAll(new Intl.ListFormat(locale), [["a", "b"], ["a", "b", "c"]]),
    [0, 1, 2, 5, 20, 21, 1e6].map((n) => new Intl.PluralRules(locale).select(n)),
  ]
}

const WORDS = "a A ä å aa ab ch č d h ı I ö ø oe of z".split(" ")
const sortWords = (locale) => WORDS.toSorted(new Intl.Collator(locale).compare)

/** Returns a line for each locale's formats, and for some locales' alphabets. */
export const formatInLocales = () => [
  ...LOCALES.map((locale) => [locale, ...describe(locale)]),
  ..."en de de-u-co-phonebk sv da nb no fi cs tr".split(" ").map((l) => [l, sortWords(l)]),
].map((line) => `${line.join(" | ")}\n`).join("")
