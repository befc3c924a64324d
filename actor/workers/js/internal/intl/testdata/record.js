// Prints what Intl does in each of workerd's locales, as lines of locale, section and JSON.
// runtime/intl-data.js describes the sections.

const NAME = ["narrow", "short", "long"], NUMBER = ["numeric", "2-digit"]
const STYLES = ["full", "long", "medium", "short"], CYCLES = ["h12", "h23"]
const HOUR = 3600_000, DAY = 24 * HOUR
const LATIN = { numberingSystem: "latn" }

/** For each calendar, 01:05:06 on the fourth day of the second month, and the year's 15th day. */
const PROBES = {
  gregory: ["2003-02-04T01:05:06Z", "2003-01-15"],
  buddhist: ["2003-02-04T01:05:06Z", "2003-01-15"],
  persian: ["2003-04-24T01:05:06Z", "2003-04-04"],
}

const range = (n) => [...Array(n).keys()]
const tabulate = (keys, f) => Object.fromEntries(keys.map((key) => [key, f(key)]))

/** Returns an object for each way to choose one value of each field. */
const combine = (fields) => Object.entries(fields).reduce((all, [name, values]) =>
  all.flatMap((o) => values.map((value) => ({ ...o, [name]: value }))), [{}])

function listLocales() {
  const letters = [..."abcdefghijklmnopqrstuvwxyz"]
  const pairs = letters.flatMap((a) => letters.map((b) => a + b))
  const regionNames = new Intl.DisplayNames("en", { type: "region", fallback: "none" })
  const regions = pairs.map((r) => r.toUpperCase()).filter((r) => regionNames.of(r))
  const extend = (tags, subtags) => [...tags, ...tags
    .flatMap((tag) => subtags.map((subtag) => `${tag}-${subtag}`))
    .filter((tag) => new Intl.DateTimeFormat(tag).resolvedOptions().locale === tag)]

  const languages = [...pairs, "fil", "kok"]
    .filter((tag) => Intl.DateTimeFormat.supportedLocalesOf(tag).length > 0 && tag !== "sh")
  const scripts = extend(languages, ["Arab", "Cyrl", "Deva", "Hans", "Hant", "Latn"])
  return extend(scripts, [...regions, "001", "150", "419"])
}

function recordDates(locale, calendar) {
  const [probe, yearStart] = PROBES[calendar].map(Date.parse), names = []
  const make = (options) =>
    new Intl.DateTimeFormat(locale, { ...LATIN, calendar, timeZone: "UTC", ...options })
  const times = {
    month: range(12).map((i) => yearStart + i * 30.4 * DAY),
    weekday: range(7).map((i) => Date.parse("2003-02-02") + i * DAY),
    dayPeriod: range(24).map((i) => i * HOUR + 60_000),
    era: [Date.parse("-005000-01-01"), probe],
  }

  const describe = (format, { type, value }) => {
    if (type === "literal") return value
    if (!times[type] || /^\d+$/.test(value)) return `{${type}${value.length === 2 ? ":2" : ""}}`
    const list = times[type]
      .map((time) => format.formatToParts(time).find((part) => part.type === type).value).join("|")
    if (!names.includes(list)) names.push(list)
    return `{${type}@${names.indexOf(list)}}`
  }
  const pattern = (options) => {
    const format = make(options)
    return format.formatToParts(probe).map((part) => describe(format, part)).join("")
  }
  const patterns = (fields) => Object.fromEntries(combine(fields).map((o) =>
    [Object.values(o).map((value) => value?.slice(0, 3)).join(), pattern(o)]))

  const optional = (...values) => [undefined, ...values.flat()]
  const clock = { hour: "numeric", minute: "numeric", second: "numeric" }
  const glue = (date) => pattern({ ...date, ...clock })
    .replace(pattern(date), "{date}").replace(pattern(clock), "{time}")
  const cycle = (hour12) => make({ hour: "numeric", hour12 }).resolvedOptions().hourCycle
  return {
    cycle: cycle(), cycle12: cycle(true),
    dates: patterns({ weekday: optional(NAME), year: optional(NUMBER),
      month: optional(NUMBER, NAME), day: optional(NUMBER) }),
    times: patterns({ hour: optional(NUMBER), minute: optional(NUMBER), second: optional(NUMBER),
      hourCycle: CYCLES, timeZoneName: optional("short") }),
    weekdayTimes: patterns({ weekday: NAME, hour: NUMBER, minute: optional(NUMBER),
      second: optional(NUMBER), hourCycle: CYCLES }),
    styles: patterns({ dateStyle: optional(STYLES), timeStyle: optional(STYLES),
      hourCycle: CYCLES }),
    glues: [{ weekday: "long", month: "long" }, { month: "long" }, { month: "short" },
      { month: "numeric" }].map((date) => glue({ year: "numeric", day: "numeric", ...date })),
    eras: tabulate(NAME, (era) => pattern({ era, year: "numeric" })),
    point: make({ second: "numeric", fractionalSecondDigits: 1 }).formatToParts(0)[1].value,
    names,
  }
}

const SIGNS = { minusSign: "-", plusSign: "+", currency: "¤" }

/** Returns a text with # for the digits. Marks of direction stay, as literal text. */
const sketch = (parts) => parts.map(({ type, value }) => SIGNS[type] ??
  (/^(integer|group|decimal|fraction)$/.test(type) ? "#" : value)).join("").replace(/#+/, "#")

const findPart = (parts, type) => parts.find((part) => part.type === type)?.value

/** These have every plural category among those of up to four digits. */
const COUNTS = [0, 1, 2, 3, 5, 7, 1.5, 0.5, 10, 11, 12, 13, 20, 21, 22, 23, 25, 100, 101, 102, 103,
  105, 111, 120, 1000, 1001, 1002, 1003, 1005, 1011]

/** Returns what f gives for a count of each plural category. */
function byPlural(plurals, counts, f) {
  const forms = {}
  for (const count of counts.toReversed()) forms[plurals.select(count)] ??= f(count)
  return forms
}

function recordCompact(locale, compactDisplay) {
  const plurals = new Intl.PluralRules(locale)
  const format = new Intl.NumberFormat(locale, { ...LATIN, notation: "compact", compactDisplay })
  return range(15).map((magnitude) => {
    const digits = format.format(2 * 10 ** magnitude).replace(/\D/g, "").length
    const exponent = magnitude + 1 - digits
    const form = (count) => sketch(format.formatToParts(count * 10 ** exponent))
    const counts = [...COUNTS.filter((n) => n >= 1 && `${Math.trunc(n)}`.length === digits),
      2 * 10 ** (digits - 1)]
    return [exponent, { ...byPlural(plurals, counts, form), ...digits === 1 && { 1: form(1) } }]
  })
}

function recordNumbers(locale, numberingSystem) {
  const make = (options) => new Intl.NumberFormat(locale, { numberingSystem, ...options })
  const signed = (options) => [[2, "auto"], [-2, "auto"], [2, "always"]]
    .map(([n, signDisplay]) => sketch(make({ ...options, signDisplay }).formatToParts(n)))
  const symbols = (options) => {
    const parts = make(options).formatToParts(-1234567890.5)
    return { minus: findPart(parts, "minusSign"), decimal: findPart(parts, "decimal"),
      group: findPart(parts, "group"),
      sizes: parts.filter((p) => p.type === "integer").slice(-2).map((p) => p.value.length)
        .reverse(),
      groupsLate: !findPart(make(options).formatToParts(1000), "group") }
  }

  const money = { style: "currency", currency: "KRW", minimumFractionDigits: 1 }
  const displays = (currencySign) => ["narrowSymbol", "code"]
    .map((currencyDisplay) => signed({ ...money, currencyDisplay, currencySign }))
  return {
    system: make().resolvedOptions().numberingSystem,
    symbols: symbols(), moneySymbols: symbols(money),
    decimal: signed(), percent: signed({ style: "percent" }),
    standard: displays("standard"), accounting: displays("accounting"),
  }
}

/** Leaves out the symbols that equal their code. */
function recordCurrencies(locale) {
  return Object.fromEntries(Intl.supportedValuesOf("currency").map((currency) => [currency,
    ["symbol", "narrowSymbol"].map((currencyDisplay) => findPart(new Intl.NumberFormat(locale,
      { style: "currency", currency, currencyDisplay }).formatToParts(1), "currency")),
  ]).filter(([code, symbols]) => symbols.some((symbol) => symbol !== code)))
}

function recordRelativeTimes(locale, style) {
  const plurals = new Intl.PluralRules(locale)
  const [always, auto] = ["always", "auto"]
    .map((numeric) => new Intl.RelativeTimeFormat(locale, { ...LATIN, style, numeric }))
  const units = ["second", "minute", "hour", "day", "week", "month", "quarter", "year"]
  return tabulate(units, (unit) => {
    const forms = (sign) =>
      byPlural(plurals, COUNTS, (n) => sketch(always.formatToParts(sign * n, unit)))
    const named = [-2, -1, 0, 1, 2].filter((n) => auto.format(n, unit) !== always.format(n, unit))
    return { past: forms(-1), future: forms(1),
      named: tabulate(named, (n) => auto.format(n, unit)) }
  })
}

function recordLists(locale, style) {
  return tabulate(["conjunction", "disjunction", "unit"], (type) => ["ab", "abcd"]
    .map((items) => new Intl.ListFormat(locale, { style, type }).format([...items].map(() => "#"))))
}

function recordLocale(locale) {
  const { calendar, numberingSystem } = new Intl.DateTimeFormat(locale).resolvedOptions()
  return {
    defaults: { calendar, numberingSystem },
    ...tabulate([...new Set(["gregory", calendar])], (name) => recordDates(locale, name)),
    numbers: recordNumbers(locale),
    latinNumbers: recordNumbers(locale, "latn"),
    currencies: recordCurrencies(locale),
    compact: tabulate(["short", "long"], (display) => recordCompact(locale, display)),
    relativeTimes: tabulate(NAME, (style) => recordRelativeTimes(locale, style)),
    lists: tabulate(NAME, (style) => recordLists(locale, style)),
  }
}

export default {
  test() {
    for (const locale of listLocales()) {
      for (const [section, data] of Object.entries(recordLocale(locale))) {
        console.log(`${locale} ${section} ${JSON.stringify(data)}`)
      }
    }
  },
}
