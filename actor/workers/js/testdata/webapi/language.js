/* global test, is, thrown */

test("what libraries expect", () => {
  for (const path of ["Promise.withResolvers", "Promise.try", "Object.groupBy", "Map.groupBy",
    "Iterator.from", "Iterator.prototype.flatMap", "Set.prototype.union", "Uint8Array.fromBase64",
    "Uint8Array.prototype.toHex", "WeakRef", "FinalizationRegistry", "Array.prototype.toSorted",
    "Error.isError", "RegExp.escape", "ArrayBuffer.prototype.transfer", "reportError"]) {
    is([path, typeof path.split(".").reduce((o, key) => o[key], globalThis)], [path, "function"])
  }
})

test("captureStackTrace", () => {
  class Mine extends Error {
    constructor() {
      super("text")
      Error.captureStackTrace(this, Mine)
    }
  }
  const lines = (function thrower() { return new Mine() })().stack.split("\n")
  is([lines[0], lines[1].trim().split(" ")[1]], ["Error: text", "thrower"])
})

test("fromAsync", async () => {
  is(await Array.fromAsync({ length: 1, 0: Promise.resolve(1) }, async (n, i) => [n, i]), [[1, 0]])
})

test("disposal", async () => {
  const log = [], stack = new DisposableStack(), later = new AsyncDisposableStack()
  stack.defer(() => { throw 1 })
  stack.adopt(2, (n) => { throw n })
  later.use(stack.move())
  later.use({ [Symbol.asyncDispose]: async () => log.push("first") })
  const error = await later.disposeAsync().catch((e) => e)
  is([log, error.name, error.error, error.suppressed], [["first"], "SuppressedError", 1, 2])
  is([stack.disposed, (await thrown(() => stack.move())).split(":")[0]], [true, "ReferenceError"])
})

test("order of texts", () => {
  const sorted = (options) => ["b", "a10", "Z", "ä", "a2", "A", "a", "_"]
    .sort((a, b) => a.localeCompare(b, "en", options)).join(" ")
  is(sorted(), "_ a A ä a10 a2 b Z")
  is(sorted({ numeric: true, sensitivity: "base" }), "_ ä A a a2 a10 b Z")
  is(["A", "ä"].map((other) => "a".localeCompare(other, "en", { sensitivity: "accent" })), [0, -1])
})

test("dates and numbers as text", () => {
  const date = new Date(2026, 0, 2, 3, 4, 5)
  is([date, `${date}`, date.toLocaleString(), date.toLocaleTimeString()],
    ["2026-01-02T03:04:05.000Z", "Fri Jan 02 2026 03:04:05 GMT+0000 (Coordinated Universal Time)",
      "1/2/2026, 3:04:05 AM", "3:04:05 AM"])
  is([-1234567.8915, 100, 1000n, NaN].map((n) => n.toLocaleString().slice(0, 13)),
    ["-1,234,567.89", "100", "1,000", "NaN"])
  is(1.5.toLocaleString("en-US", { minimumFractionDigits: 2 }), "1.50")
})

test("dates in zones and locales", async () => {
  const date = new Date("2026-01-01T23:30Z"), timeZone = "Asia/Tokyo"
  is(["en-US", "en-CA", "de", "default"].map((l) => date.toLocaleDateString(l, { timeZone })),
    ["1/2/2026", "2026-01-02", "2.1.2026", "1/2/2026"])
  is([date].toLocaleString("sv-SE", { timeZone: "+05:30" }), "2026-01-02 05:00:00")
  const { format } = Intl.DateTimeFormat("en",
    { timeZone: "america/new_york", dateStyle: "full", timeStyle: "long" })
  is(["06:59", "07:00"].map((time) => format(new Date(`2026-03-08T${time}Z`))),
    ["Sunday, March 8, 2026 at 1:59:00 AM EST", "Sunday, March 8, 2026 at 3:00:00 AM EDT"])
  for (const timeZone of ["Mars/Base", "Local", "localtime", ""]) {
    is(await thrown(() => date.toLocaleString("en", { timeZone })),
      `RangeError: Invalid time zone specified: ${timeZone}`)
  }
})

test("numbers, plurals and order in locales", () => {
  for (const [locale, options, value, want] of [
    ["de", { style: "currency", currency: "EUR" }, -1234.5, "-1.234,50\xa0€"],
    ["en", { style: "currency", currency: "JPY" }, 2.5, "¥3"], ["en-IN", {}, 1234567n, "12,34,567"],
    ["en", { maximumFractionDigits: 2 }, 1.005, "1.01"], ["en", { style: "percent" }, 0.256, "26%"],
    ["en", { notation: "compact" }, 999999, "1M"], ["es", {}, 1234, "1234"],
  ]) is(new Intl.NumberFormat(locale, options).format(value), want)
  is([1, 2, 5].map((n) => new Intl.PluralRules("pl").select(n)), ["one", "few", "many"])
  is("1.0.5".localeCompare("1.1.0", "en", { numeric: true }), -1)
  is(["de", "sv-SE"].map((locale) => "ä".localeCompare("z", locale)), [-1, 1])
})

test("a formatter keeps nothing of one number for the next", () => {
  const money = new Intl.NumberFormat("en",
    { style: "currency", currency: "USD", currencySign: "accounting", signDisplay: "always" })
  for (const part of money.formatToParts(-1)) part.value = "changed"
  is([-1, 1, -0].map(money.format), ["($1.00)", "+$1.00", "($0.00)"])
  const days = new Intl.NumberFormat("en", { style: "unit", unit: "day" })
  is([1, 2, -1, 1.5, 11, NaN].map(days.format),
    ["1 day", "2 days", "-1 day", "1.5 days", "11 days", "NaN days"])
})

test("groups and rounding", () => {
  is([100, 1000, 12345, 123456, 1234567].map(new Intl.NumberFormat("en-IN").format),
    ["100", "1,000", "12,345", "1,23,456", "12,34,567"])
  is([1e21, 1.5e-7, "0012.3400"].map(new Intl.NumberFormat("en",
    { useGrouping: false, maximumFractionDigits: 9 }).format),
  ["1000000000000000000000", "0.00000015", "12.34"])
  for (const [roundingMode, want] of Object.entries({
    ceil: "3 4 -2 3", floor: "2 3 -3 2", expand: "3 4 -3 3", trunc: "2 3 -2 2",
    halfCeil: "3 4 -2 2", halfFloor: "2 3 -3 2", halfExpand: "3 4 -3 2", halfTrunc: "2 3 -2 2",
    halfEven: "2 4 -2 2",
  })) {
    const { format } = new Intl.NumberFormat("en", { roundingMode, maximumFractionDigits: 0 })
    is([2.5, 3.5, -2.5, 2.1].map(format).join(" "), want)
  }
})

test("numbers in texts sort by value", () => {
  const { compare } = new Intl.Collator("en", { numeric: true })
  is([["a007b", "a7b"], ["0a", "00b"], ["9".repeat(9), "1".repeat(10)], ["a2b10", "a2b9"],
    ["9".repeat(99), "1".repeat(100)]].map(([a, b]) => compare(a, b)), [0, -1, -1, 1, -1])
})

test("the classes that code expects once it has found Intl", () => {
  const relative = new Intl.RelativeTimeFormat("en", { numeric: "auto" })
  is([-1, -2, 1000].map((n) => relative.format(n, "days")),
    ["yesterday", "2 days ago", "in 1,000 days"])
  is(["", "ab", "abc"].map((s) => new Intl.ListFormat().format(s)), ["", "a and b", "a, b, and c"])
  for (const [granularity, want] of Object.entries({
    grapheme: ["e\u0301", "🇩🇪", "🇫🇷", "👩🏽\u200d🚀", "\r\n"], word: ["It's", " ", "3.5", "!"],
    sentence: ["It is 3.5 m. long. ", "Why?\n", "So"],
  })) {
    const segments = new Intl.Segmenter("en", { granularity }).segment(want.join(""))
    is(Array.from(segments, (s) => s.segment), want)
  }
  const locale = new Intl.Locale("de-u-kn", { hourCycle: "h12" }).maximize()
  is([`${locale}`, locale.minimize().baseName, 1.5.toLocaleString(locale)],
    ["de-Latn-DE-u-hc-h12-kn", "de", "1,5"])
})
