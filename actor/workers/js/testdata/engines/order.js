// Runs seeded programs of promises within one instance. Both engines must note the same order.
import { DurableObject } from "cloudflare:workers"

let seed = 1
const pick = (list) => list[(seed = seed * 48271 % 2147483647) % list.length]

async function runProgram() {
  const notes = [], open = [], all = [Promise.resolve(), Promise.reject()]
  const some = () => pick(all)
  const makers = [
    () => new Promise((resolve, reject) => open.push(resolve, reject)),
    () => new Promise((resolve) => resolve(some())),
    (note) => some().then(note),
    (note) => some().catch(note),
    (note) => some().finally(note),
    (note) => some().then(() => (note(), some())),
    (note) => Promise.resolve(some()).then(note, note),
    (note) => Promise.all([some(), some()]).then(note, note),
    (note) => Promise.race([some(), some()]).then(note, note),
    async (note) => { try { await some() } finally { note() } },
    async (note) => { await 0; note(); await some(); note(); return some() },
    async (note) => { await { then(resolve) { resolve() } }; note() },
    async (note) => { await some(); pick([...open, note])(); note() },
    async (note) => { pick([...open, note])(); note() },
  ]
  all[1].catch(() => {})
  for (let i = 0; i < 25; i++) {
    all.push(pick(makers)(() => { notes.push(i) }))
    all.at(-1).catch(() => {})
  }
  await scheduler.wait(0)
  for (const settle of open) settle()
  await scheduler.wait(0)
  return notes.join()
}

export class Test extends DurableObject {
  async run() {
    const lines = []
    for (let i = 1; i <= 200; i++) {
      seed = 7919 * i
      lines.push(await runProgram())
    }
    return lines
  }
}
