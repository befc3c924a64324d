// Programs whose answers are compared with those of Node.js.

/** Returns a seeded function that gives an integer below n. */
function generator(seed) {
  let state = seed * 2654435761 + 1 >>> 0
  return (n) => (state = Math.imul(state, 1664525) + 1013904223 >>> 0, (state >>> 8) % n)
}

/** Returns a pattern with a number of groups, and texts of which some match it. */
function generate(random, count, flags) {
  const pick = (list) => list[random(list.length)]
  const atoms = [["a", "a"], ["b+", "bb"], ["c?", ""], [".", "é"], ["\\d", "7"], ["\\(", "("],
    ["[\\(\\)]", ")"], ["[^\\]\\(a]", "z"], ["😀", "😀"], ["\\\\", "\\"], ["", ""],
    ["\\w*?", "k"], flags.includes("v") ? ["[[\\(x]--[y]]", "x"] : ["[[(|]", "|"]]
  let groups = 0, shared

  const open = () => {
    groups++
    if (shared && random(4) === 0) return [`(?<${shared}>`, shared = ""][0]
    return random(5) === 0 ? `(?<${pick(["n", "é", "\\u0061"])}${groups}>` : "("
  }
  const term = (depth) => {
    const kind = depth > 2 || groups >= count ? 0 : random(10)
    if (kind < 2) return pick(atoms)
    if (kind === 2) {
      const [pattern, text] = sequence(depth + 1)
      return pick([[`(?=${pattern})`, text], [`(?!q${pattern})`, ""], [`(?<!q${pattern})`, ""],
        [`(?:(?<=${pattern})|)`, ""]])
    }
    const start = open(), [pattern, text] = sequence(depth + 1)
    if (kind === 3) {
      const [other, otherText] = sequence(depth + 1)
      return [`${start}L${pattern}|R${other}){1,2}`, `L${text}R${otherText}`]
    }
    return [`${start}${pattern})${pick(["", "", "", "?", "??"])}`, text]
  }
  const sequence = (depth) => Array.from({ length: 1 + random(2) }, () => term(depth))
    .reduce((a, b) => [a[0] + b[0], a[1] + b[1]])

  const routes = []
  while (groups < count) {
    shared = "shared" // each alternative may have it once
    const [pattern, text] = sequence(0), prefix = `#${routes.length}:`
    routes.push([prefix + pattern, prefix + text])
  }
  const text = () => Array.from({ length: 3 }, () => pick(routes)[1]).join(pick(["", " ", "\n"]))
  return [routes.map(([pattern]) => pattern).join("|"), [text(), " " + text(), "nothing"]]
}

const show = (m) => m && [[...m], m.index, m.groups && Object.entries(m.groups).sort(),
  m.indices, m.indices?.groups && Object.entries(m.indices.groups).sort()]

const legacy = () => ["input", "$_", "lastMatch", "$&", "lastParen", "$+", "leftContext", "$`",
  "rightContext", "$'", "$1", "$2", "$3", "$4", "$5", "$6", "$7", "$8", "$9"].map((k) => RegExp[k])

/** Returns what the methods give for a random pattern with up to 1,000 groups. */
export function answer(seed) {
  const random = generator(seed)
  const flags = ["d", "g", "i", "m", "s"].filter(() => random(2)).join("") +
    ["", "u", "v"][random(3)] + (random(5) ? "" : "y")
  const count = [254, 255, 508, 509, 1000, 5][seed] ?? 1 + random(1000)
  const [pattern, texts] = generate(random, count, flags)
  const re = new RegExp(pattern, flags), all = new RegExp(re, flags.replace("g", "") + "g")

  const seen = [re.source === pattern, re.flags]
  for (const text of texts) {
    for (const use of [
      () => show(re.exec(text)), () => show(re.exec(text)), () => re.test(text),
      () => text.match(all), () => text.search(re), () => text.split(re),
      () => text.replace(re, "<$1|$17|$99|$<shared>|$&>"), () => text.replaceAll(all, "[$2$`]"),
      () => text.replace(re, (...args) => args.filter((a) => typeof a !== "object").join()),
      () => [...text.matchAll(all)].map(show),
    ]) seen.push(use(), re.lastIndex)
  }
  return JSON.stringify(seen)
}

/** Returns the legacy properties after each of some random uses of small expressions. */
export function answerOfLastMatch(seed) {
  const random = generator(seed), pick = (list) => list[random(list.length)]
  const seen = [/^/.test("")]
  for (let i = 0; i < 30; i++) {
    const re = new RegExp(pick(["(a)(b)?", "(?<n>\\w)-", "b", "(x)|(.)$", "(?<=(a))b", "q", "(b*)",
      "(.)".repeat(10), "(a)" + "()".repeat(300) + "(.)"]), pick(["", "g", "y", "gu", "gy", "i"]))
    const text = pick(["ab a-b-", "cab", "😀ab😀", "é-Ab ab abcdefgh", ""])
    pick([
      () => re.exec(text)?.fill("changed"), () => re.test(text), () => text.match(re),
      () => text.search(re), () => text.replace(re, "$1"), () => text.replace(re, ""),
      () => text.replace(re, () => seen.push(RegExp.$1)), () => "1 2,3".split(/( )|,/),
      () => [...text.matchAll(new RegExp(re, "g"))], () => { RegExp.input = i },
      () => { RegExp.$1 = "ignored" },
    ])()
    seen.push(legacy())
  }
  return JSON.stringify(seen)
}
