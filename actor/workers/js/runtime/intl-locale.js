// Intl.Locale. It lacks getTextInfo and the like, which libraries test for.
import { host } from "./host.js"
import { parseLocale } from "./intl-options.js"
import { describeWeek } from "./intl-week.js"

/** The key of each option in a tag's Unicode extension. */
const KEYS = Object.entries({ calendar: "ca", collation: "co", firstDayOfWeek: "fw",
  hourCycle: "hc", caseFirst: "kf", numeric: "kn", numberingSystem: "nu" })

/** @param {unknown[]} subtags */
const joinSubtags = (...subtags) => subtags.filter(Boolean).join("-")

export class Locale {
  #parsed

  /** @param {unknown} tag @param {import("./intl-options.js").Options} options */
  constructor(tag, options = {}) {
    const given = parseLocale(tag), { keys } = given
    const { language = given.language, script = given.script, region = given.region } = options
    for (const [name, key] of KEYS) if (options[name] !== undefined) keys[key] = `${options[name]}`
    const unicode = Object.keys(keys).sort()
      .map((key) => keys[key] === "true" ? `-${key}` : `-${key}-${keys[key]}`).join("")
    const extensions = given.tag.slice(given.name.length)
      .replace(/-u(-\w{2,})+|(?=-x-)|$/, unicode && `-u${unicode}`)
    this.#parsed = parseLocale(joinSubtags(language, script, region) + given.variants + extensions)
  }

  get baseName() { return this.#parsed.name }
  get language() { return this.#parsed.language }
  get script() { return this.#parsed.script || undefined }
  get region() { return this.#parsed.region || undefined }
  get calendar() { return this.#parsed.keys.ca }
  get collation() { return this.#parsed.keys.co }
  get firstDayOfWeek() { return this.#parsed.keys.fw }
  get hourCycle() { return this.#parsed.keys.hc }
  get caseFirst() { return this.#parsed.keys.kf }
  get numeric() { return this.#parsed.keys.kn === "true" }
  get numberingSystem() { return this.#parsed.keys.nu }

  maximize() {
    const [language, script, region] = host.guessSubtags(this.baseName)
    return new Locale(this, { language, script, region })
  }

  minimize() {
    const full = this.maximize()
    return [{ script: "", region: "" }, { script: "" }, { region: "" }]
      .map((omitted) => new Locale(full, omitted))
      .find((short) => short.maximize().baseName === full.baseName) ?? full
  }

  getWeekInfo() {
    return describeWeek(this.region ?? this.maximize().region ?? "", this.#parsed.keys)
  }

  toString() {
    return this.#parsed.tag
  }
}
