// The route that `ringfence move` reads. It shows all data to whoever has DUMP_TOKEN, so remove it
// when the move is done.
import * as workers from "cloudflare:workers"

// An object's notes are tables, or without SQLite keys.
const NAME = "_ringfence_name"
const PAUSE = "_ringfence_pause" // only a paused object has it: the time of its parked alarm, or 0
const FACETS = "_ringfence_facets" // only an object that has used a facet has it
const PARKED = 4_105_123_456_789 // in the year 2100; a parked alarm is set to this time
const INTERNAL = /^(_?_cf_|__miniflare|sqlite_(?!sequence$)|_ringfence_(name|pause|facets)$)/
const JURISDICTIONS = ["eu", "us", "fedramp"]
const CONNECTIONS = 6 // that a request may have open
const SMALL_VALUE = 32 << 10 // bytes; a larger value of KV gets a request of its own
const CELL_PART = 900_000 // bytes; in hexadecimal, they fit Cloudflare's limit for a value
const COLUMNS = 90 // of one result; the limit is 100
const D1_ROUNDS = 8 // of a page; the free plan has 50 queries for a request

/** @typedef {(queries: string[], params?: any[]) => Promise<any[][][]>} Database one transaction */
/** @typedef {{key?: string, table?: string, row?: any[]}} Cursor the last key or row of a page */

/** A mistake that another attempt would repeat. */
class Refusal extends Error {}

/**
 * Answers one request of `ringfence move`.
 * @param {Request} request @param {any} env
 */
export async function serveDump(request, env) {
  const headers = new Headers({ "Ringfence-Dump": "1", "Cache-Control": "no-store" })
  if (!await isAllowed(request, env)) return new Response("Forbidden", { status: 403, headers })
  try {
    const ask = await request.json()
    const answer = await operations[ask.op](ask, env, headers)
    const isRaw = typeof answer === "string" || answer instanceof ReadableStream
    return new Response(isRaw ? answer : JSON.stringify(answer), { headers })
  } catch (error) {
    return new Response(`${error}`, { status: error instanceof Refusal ? 400 : 500, headers })
  }
}

/** It compares hashes, whose equal length keeps the time constant. @param {any} env */
async function isAllowed(/** @type {Request} */ request, env) {
  const token = `${env.DUMP_TOKEN ?? ""}`.trim()
  const given = await hash(request.headers.get("Authorization") ?? "")
  return /** @type {any} */ (crypto.subtle).timingSafeEqual(given, await hash(`Bearer ${token}`)) &&
    token !== ""
}

/** @type {Record<string, (ask: any, env: any, headers: Headers) => any>} */
const operations = {
  hello: () => ({ revision: 2 }),

  // It wakes no object. An ID of another class gives null.
  ids(ask, env) {
    const objects = findClass(ask, env)
    const parse = (/** @type {string} */ id) => attempt(() => `${objects.idFromString(id)}`)
    return ask.ids?.map(parse) ??
      ask.names.map((/** @type {string} */ name) => `${objects.idFromName(name)}`)
  },

  async object(ask, env) {
    const { head, body } = await callObject(ask, env)
    return `${JSON.stringify(head)}\n${body}`
  },

  // An object that fails gives null. A request of its own then gets the error.
  heads: (ask, env) => mapConcurrently(ask.objects, (one) =>
    callObject({ ...one, bytes: ask.bytes }, env).then(({ head }) => head, () => null)),

  async d1(ask, env) {
    const d1 = findBinding(ask, env)
    /** @type {Database} */
    const db = async (queries, params = []) =>
      (await d1.batch(queries.map((query) => d1.prepare(query).bind(...params))))
        .map((/** @type {any} */ { results }) => results.map(Object.values))
    const { head, body } = await readPage(ask, db, undefined, D1_ROUNDS)
    return `${JSON.stringify(head)}\n${body}`
  },

  async listKeys(ask, env) {
    const page = await findBinding(ask, env).list({ cursor: ask.cursor, limit: ask.limit })
    const keys = page.keys.map((/** @type {any} */ { name, expiration, metadata }) =>
      ({ name, expiration, metadata: metadata == null ? "" : JSON.stringify(metadata) }))
    return { keys, cursor: page.list_complete ? undefined : page.cursor }
  },

  async getValues(ask, env) {
    const kv = findBinding(ask, env)
    return mapConcurrently(ask.keys, (key) =>
      readValue(kv, key).catch((error) => ({ error: `${error}` })))
  },

  async getValue(ask, env) {
    return await findBinding(ask, env).get(ask.key, "stream") ?? ""
  },

  async listFiles(ask, env) {
    const page = await findBinding(ask, env).list({ cursor: ask.cursor, limit: ask.limit })
    const cursor = page.truncated ? page.cursor : undefined
    return { files: page.objects.map(describeFile), cursor }
  },

  // The content is passed on untouched, which costs no CPU time. So the rest goes into a header.
  async getFile(ask, env, headers) {
    const file = await findBinding(ask, env)[ask.head ? "head" : "get"](ask.key)
    const about = JSON.stringify(file && describeFile(file))
    headers.set("Ringfence-File", base64(new TextEncoder().encode(about)))
    headers.set("Content-Type", "application/octet-stream")
    return file?.body ?? ""
  },
}

/** @param {any[]} items @param {(item: any) => Promise<any>} visit */
async function mapConcurrently(items, visit) {
  const results = []
  for (let i = 0; i < items.length; i += CONNECTIONS) {
    results.push(...await Promise.all(items.slice(i, i + CONNECTIONS).map(visit)))
  }
  return results
}

/** Calls dumpObject, by name if possible: an ID wakes the object without its name. */
async function callObject(/** @type {any} */ ask, /** @type {any} */ env) {
  const objects = findClass(ask, env)
  const isOwn = (/** @type {any} */ id) => `${id}` === ask.id
  const idsOf = (/** @type {string} */ name) => {
    const plain = objects.idFromName(name)
    return isOwn(plain) ? [plain] : [plain, ...JURISDICTIONS.flatMap((jurisdiction) =>
      attempt(() => objects.jurisdiction(jurisdiction).idFromName(name)) ?? [])]
  }

  const named = ask.name == null ? undefined : idsOf(ask.name).find(isOwn)
  const stub = objects.get(named ?? objects.idFromString(ask.id))
  if (!stub.dump) throw new Refusal("add the compatibility flag rpc, and deploy")
  const { names, head, body } = await stub.dump({ ...ask, name: named && ask.name })
    .catch((/** @type {Error} */ error) => {
      if (!/does not (implement|support RPC)|has no method/.test(error.message)) throw error
      throw new Refusal(`${error.message}; give the class the lines of \`move init\`, and deploy`)
    })

  for (const name of new Set(names)) {
    const ids = idsOf(name).map(String)
    if (isOwn(ids[0])) head.name = name
    else if (ids.some(isOwn)) head.scoped = { name, namesakes: ids.filter((id) => !isOwn(id)) }
  }
  return { head, body }
}

/** @param {any} ask @param {any} env */
function findBinding({ binding }, env) {
  if (env[binding]) return env[binding]
  throw new Refusal(`the Worker has no binding ${binding}; check the URL and --env`)
}

/** @param {any} ask @param {any} env */
function findClass(ask, env) {
  if (ask.binding) return findBinding(ask, env)
  const objects = Reflect.get(workers, "exports")?.[ask.class]
  if (objects?.idFromName) return objects
  throw new Refusal(`the Worker cannot reach the class ${ask.class}; give it a binding, and deploy`)
}

/** @param {any} kv @param {{name: string, known?: string}} key */
async function readValue(kv, { name, known }) {
  const stream = await kv.get(name, "stream")
  if (!stream) return null
  const sum = new (/** @type {any} */ (crypto).DigestStream)("SHA-256"), writer = sum.getWriter()
  const small = []
  let size = 0
  for await (const chunk of stream) {
    await writer.write(chunk)
    size += chunk.length
    if (size <= SMALL_VALUE) small.push(chunk)
  }
  await writer.close()

  const digest = hex(await sum.digest)
  if (digest === known || size > SMALL_VALUE) return { digest, size }
  return { digest, size, value: base64(await new Blob(small).arrayBuffer()) }
}

/** @param {any} file */
function describeFile(file) {
  const { key, version, size, etag, uploaded, customMetadata, storageClass } = file
  const { cacheExpiry, ...httpMetadata } = file.httpMetadata ?? {}
  return { key, version, size, etag, uploaded, httpMetadata, customMetadata, storageClass,
    cacheExpiry: cacheExpiry?.getTime(), checksums: file.checksums?.toJSON() }
}

/** @type {WeakMap<object, Alarm>} by an object's ctx */
const alarms = new WeakMap()

/**
 * Stores the object's name, which Cloudflare tells it only when it is woken by that name, and puts
 * it back otherwise. With object, `move pause` can stop its alarm. Both need DUMP_TOKEN.
 * @param {any} ctx @param {any} env @param {any} [object]
 */
export function keepName(ctx, env, object) {
  const { id, storage } = ctx
  if (!findSQL(storage)) patchStorage(storage, hideNotes)
  if (!env.DUMP_TOKEN) return

  readNote(storage, NAME, (name) => {
    if (name != null) restoreName(id, name)
    else if (id.name != null) writeNote(storage, NAME, id.name)
  })
  if (!alarms.has(ctx)) alarms.set(ctx, new Alarm(ctx)) // a base class may have the line too
  if (object) alarms.get(ctx)?.guard(object)
  watchFacets(ctx, object)
}

/** @type {WeakMap<object, boolean>} by an object's ctx: its class's own code mentions facets */
const facetUsers = new WeakMap()

/**
 * Nothing lists an object's facets or reads their data, so `move` can only learn that it may have
 * some. This notes their first use.
 * @param {any} ctx @param {any} [object]
 */
function watchFacets(ctx, object) {
  const { storage } = ctx, isWatched = facetUsers.has(ctx)
  const isMentioned = /\b(ctx|state)\.facets\b/.test(`${object?.constructor}`)
  facetUsers.set(ctx, facetUsers.get(ctx) || isMentioned)
  const facets = !isWatched && findSQL(storage) && attempt(() => Reflect.get(ctx, "facets"))
  if (!facets) return

  const get = facets.get.bind(facets)
  facets.get = (/** @type {any[]} */ ...args) => {
    readNote(storage, FACETS, (used) => used ?? writeNote(storage, FACETS, 1))
    return get(...args)
  }
}

/** The table is the list that the Agents SDK keeps. @param {any} ctx @param {any} sql */
async function mayHaveFacets(ctx, sql) {
  return Boolean(facetUsers.get(ctx) || await readNote(ctx.storage, FACETS) ||
    attempt(() => sql.exec("SELECT count(*) AS n FROM cf_agents_sub_agents").one().n))
}

/** @param {any} id @param {string} value */
function restoreName(id, value) {
  if (id.name == null) Object.defineProperty(id, "name", { value, enumerable: true })
}

/**
 * Passes a note to use. With SQLite it does so at once, before the constructor continues.
 * @param {any} storage @param {string} note @param {(value: any) => any} use
 */
function readNote(storage, note, use = (value) => value) {
  const sql = findSQL(storage)
  if (!sql) return storage.get(note).then(use)
  return Promise.resolve(use(attempt(() => sql.exec(`SELECT name FROM ${note}`).one().name)))
}

/** @param {any} storage @param {string} note @param {string | number} value */
function writeNote(storage, note, value) {
  const sql = findSQL(storage)
  if (!sql) return storage.put(note, value)
  sql.exec(`CREATE TABLE IF NOT EXISTS ${note} (name)`)
  sql.exec(`REPLACE INTO ${note} (rowid, name) VALUES (1, ?)`, value)
}

/** @param {any} storage @param {string} note */
function deleteNote(storage, note) {
  const sql = findSQL(storage)
  if (!sql) return storage.delete(note)
  writeNote(storage, note, 0) // the class may have dropped the table
  sql.exec(`DELETE FROM ${note}`)
  attempt(() => sql.exec(`DROP TABLE ${note}`)) // an open cursor of the class prevents it
}

/** The class does not expect these keys among its own. @param {any} storage */
function hideNotes(storage) {
  const list = storage.list.bind(storage)
  storage.list = async (/** @type {any} */ options) => {
    const found = await list({ ...options, limit: options?.limit && options.limit + 2 })
    found.delete(NAME)
    found.delete(PAUSE)
    return found.size > options?.limit ? new Map([...found].slice(0, options.limit)) : found
  }
}

/** Patches a storage and its transactions. @param {any} storage @param {Function} patch */
function patchStorage(storage, patch) {
  const transaction = storage.transaction.bind(storage)
  storage.transaction = (/** @type {Function} */ run, /** @type {any} */ options) =>
    transaction((/** @type {any} */ txn) => {
      patch(txn)
      return run(txn)
    }, options)
  patch(storage)
}

/** @param {any} storage */
const findSQL = (storage) => attempt(() => storage.sql.databaseSize >= 0 && storage.sql)

/**
 * The alarm of an object. In a paused object no handler begins, and the alarm is parked: it is set
 * to PARKED, while getAlarm returns its true time. So it stays silent even if this file is removed.
 */
class Alarm {
  /** @type {number | undefined} the note PAUSE */
  due
  /** @type {Set<{at: number}>} the handlers that have not ended */
  runs = new Set()
  isStarting = true
  isGuarded = () => false

  /** @param {any} ctx */
  constructor(ctx) {
    const { storage } = ctx
    this.storage = storage
    this.loaded = readNote(storage, PAUSE, (due) => { this.due = due })
    this.getStoredTime = storage.getAlarm.bind(storage)
    this.hideParking()

    // Each pass may run the constructor. If that could move a paused alarm, no two passes would
    // agree. This block is queued behind those of the constructor.
    const before = this.isPaused || !findSQL(storage) ? storage.getAlarm() : null
    this.loaded.then(() => {
      this.isStarting = this.isPaused
      if (!this.isPaused) return
      ctx.blockConcurrencyWhile(async () => {
        await this.park(await before ?? await storage.getAlarm())
        this.isStarting = false
      })
    })
  }

  get isPaused() { return this.due != null }

  hideParking() {
    patchStorage(this.storage, (/** @type {any} */ storage) => {
      const getAlarm = storage.getAlarm.bind(storage)
      storage.getAlarm = async (/** @type {any} */ options) => {
        const at = await getAlarm(options)
        return at === PARKED ? this.loaded.then(() => this.due || at) : at
      }
    })

    const deleteAll = this.storage.deleteAll.bind(this.storage)
    this.storage.deleteAll = async (/** @type {any} */ options) => {
      await deleteAll(options)
      if (this.due != null) await writeNote(this.storage, PAUSE, this.due)
    }
  }

  /** Wraps the object's handler, and any that is assigned later. @param {any} object */
  guard(object) {
    const wrap = (/** @type {any} */ handler) => handler &&
      ((/** @type {any[]} */ ...args) => this.fire(() => handler.apply(object, args), args[0]))
    let wrapped = wrap(object.alarm)
    const get = () => wrapped
    Object.defineProperty(object, "alarm",
      { configurable: true, get, set(handler) { wrapped = wrap(handler) } })
    this.isGuarded = () => Object.getOwnPropertyDescriptor(object, "alarm")?.get === get
  }

  /** @param {() => any} handler @param {any} info is absent if the class itself calls alarm */
  fire(handler, info) {
    if (info?.retryCount != null) return this.run(handler, info.scheduledTime ?? Date.now())
    return this.isPaused && this.isStarting ? Promise.resolve() : handler()
  }

  /** @param {() => any} handler @param {number} at */
  async run(handler, at) {
    if (this.isPaused) return this.park(Math.min(at, await this.storage.getAlarm() ?? at))

    const run = { at }
    let hasFailed = true
    this.runs.add(run)
    try {
      await handler()
      hasFailed = false
    } finally {
      if (this.isPaused) await this.park(await this.storage.getAlarm() ?? (hasFailed ? at : null))
      this.runs.delete(run)
    }
  }

  /** The note comes first, or a crash could lose the time. @param {number | null} at */
  async park(at) {
    if (this.due !== (at ?? 0)) {
      await writeNote(this.storage, PAUSE, at ?? 0)
      this.due = at ?? 0
    }
    if (at != null && await this.getStoredTime() !== PARKED) await this.storage.setAlarm(PARKED)
  }

  async pause() {
    if (this.isGuarded()) await this.park(await this.storage.getAlarm())
  }

  async resume() {
    if (!this.isPaused) return
    if (await this.getStoredTime() === PARKED) await this.storage.setAlarm(this.due)
    await deleteNote(this.storage, PAUSE)
    this.due = undefined
  }

  /** getAlarm returns null during the handler, and a copy without the alarm would end its job. */
  async time() {
    return await this.storage.getAlarm() ?? [...this.runs][0]?.at ?? null
  }

  async state() {
    if (this.isPaused && this.isGuarded()) return this.runs.size > 0 ? "pausing" : "paused"
    return await this.time() == null ? "unset" : "active"
  }
}

/**
 * Reads one page of an object, or pauses or resumes it. It also returns what may be its name.
 * @param {any} ctx @param {any} ask
 */
export async function dumpObject(ctx, ask) {
  const { id, storage } = ctx, sql = findSQL(storage), alarm = alarms.get(ctx)
  if (alarm && ask.name != null && id.name == null) { // an earlier pass has woken it by its ID
    restoreName(id, ask.name)
    await writeNote(storage, NAME, ask.name)
  }
  const partyName = await storage.get("__ps_name") // of PartyServer
  const names = [id.name, await readNote(storage, NAME), partyName]
    .filter((name) => typeof name === "string")

  if (ask.action === "pause") await alarm?.pause()
  if (ask.action === "resume") await alarm?.resume()
  const state = await alarm?.state()
  if (ask.action) return { names, head: { alarm: state }, body: "" }

  /** @type {Database} */
  const db = async (queries, params = []) =>
    queries.map((query) => sql ? [...sql.exec(query, ...params).raw()] : [])
  const getAlarm = () => alarm?.time() ?? storage.getAlarm()
  const list = storage.list.bind(storage)
  const { head, body } = await readPage(ask, db, { getAlarm, list }, Infinity)
  const facets = sql && await mayHaveFacets(ctx, sql) || undefined
  return { names, head: { ...head, alarm: state, facets }, body }
}

/**
 * Reads what follows ask.after: keys, and then tables by name. It ends after ask.bytes, or at
 * ask.until. So a page keeps its bounds in a later pass, and is left out if it has not changed.
 * @param {any} ask @param {Database} db @param {any} storage @param {number} rounds
 */
async function readPage(ask, db, storage, rounds) {
  const { entries, tables } = await readSchema(db)
  const schema = hex(await hash(JSON.stringify(entries)))
  if (ask.schema && ask.schema !== schema) return { head: { schema }, body: "" }

  /** @type {any} */
  const page = { keys: [], tables: [] }, room = { bytes: ask.bytes, rounds }
  if (!ask.after) Object.assign(page, { schema: entries, alarm: await storage?.getAlarm() })
  /** @type {Cursor[]} */
  const [after, until] = [JSON.parse(ask.after ?? "{}"), JSON.parse(ask.until ?? "{}")]
  let next
  if (storage && after.table == null) next = await readKeys(storage, after, until, page, room)
  for (const table of tables) {
    if (next || until.key != null || until.table != null && table.name > until.table) break
    if (after.table != null && table.name < after.table) continue
    if (table.name === until.table && !until.row) break
    next = await readRows(db, table, after, until, page, room)
  }

  const body = JSON.stringify(page), digest = hex(await hash(body))
  const head = { schema, digest, next: next ? JSON.stringify(next) : ask.until }
  return { head, body: digest === ask.known ? "" : body }
}

/** @param {Database} db */
async function readSchema(db) {
  const [rows, list] = await db([
    "SELECT type, name, sql FROM sqlite_master WHERE sql NOT NULL ORDER BY rowid",
    "PRAGMA table_list"])
  const kinds = new Map(list.filter(([schema]) => schema === "main")
    .map(([, name, kind, , withoutRowid]) => [name, { name, kind, withoutRowid }]))
  const entries = rows.filter(([, name]) => !INTERNAL.test(name)).map(([type, name, sql]) =>
    ({ type: type === "table" ? kinds.get(name)?.kind : type, name, sql }))
  // A virtual table, such as a search index, keeps its data in shadow tables.
  const tables = entries.filter(({ type }) => type === "table" || type === "shadow")
    .map(({ name }) => name).sort().map((name) => /** @type {any} */ (kinds.get(name)))
  return { entries, tables }
}

/**
 * Adds keys to a page, and returns a cursor if the page is full.
 * @param {any} storage @param {Cursor} after @param {Cursor} until @param {any} page
 * @param {{bytes: number}} room
 */
async function readKeys(storage, after, until, page, room) {
  const end = until.key == null ? undefined : `${until.key}\0`
  for (let startAfter = after.key; startAfter == null || startAfter !== until.key;) {
    const found = await storage.list({ startAfter, end, limit: 16, noCache: true })
    if (found.size === 0) break
    for (const [key, value] of found) {
      const start = await findBrokenStart(storage, key, startAfter)
      if (start != null) {
        page.keys.push({ key, error: "it has half of a surrogate pair, and so may others like it" })
        startAfter = `${start}\udfff\u{10ffff}`
        break
      }
      startAfter = key
      if (key === NAME || key === PAUSE) continue
      const entry = { key, value: "", error: "" }
      try {
        entry.value = JSON.stringify(encode(value))
      } catch (error) {
        entry.error = `${error}`
      }
      page.keys.push(entry)
      room.bytes -= key.length + entry.value.length + 32
      if (room.bytes <= 0) return { key }
    }
  }
}

/**
 * Returns the part of a key before half of a surrogate pair, if it has one. workerd lists such a
 * half as U+FFFD, so the key cannot be read, and as a cursor it would skip others.
 * @param {any} storage @param {string} key @param {string | undefined} startAfter the key before
 */
async function findBrokenStart(storage, key, startAfter) {
  for (const { 0: found, index } of key.matchAll(/[\ufffd\p{Surrogate}]/gu)) {
    const start = key.slice(0, index), end = `${start}\ue000`
    if (found !== "\ufffd" || (await storage.list({ startAfter, end, limit: 1 })).size) return start
  }
}

/**
 * Adds rows of a table to a page, and returns a cursor if the page is full.
 * @param {Database} db @param {{name: string, withoutRowid: number}} table
 * @param {Cursor} after @param {Cursor} until @param {any} page
 * @param {{bytes: number, rounds: number}} room
 */
async function readRows(db, { name, withoutRowid }, after, until, page, room) {
  if (room.rounds <= 0) return { table: name }
  const [info, index] = await db([`PRAGMA table_xinfo(${quote(name)})`,
    ...withoutRowid ? [`PRAGMA index_xinfo(${quote(name)})`] : []])
  const columns = info.filter((column) => !column[6]).map((column) => column[1]) // not generated
  const rowid = ["_rowid_", "rowid", "oid"]
    .find((alias) => !info.some((column) => column[1].toLowerCase() === alias))
  if (!withoutRowid && !rowid) throw new Refusal(`rename the column oid of the table ${name}`)
  if (!withoutRowid) columns.unshift(rowid)
  const key = withoutRowid ? index.filter((column) => column[5])
    .map((column) => `${quote(column[2])} COLLATE ${quote(column[4])}`) : [`${rowid}`]

  /** @param {string[]} values @param {any[] | undefined} from @param {any[] | undefined} to */
  const selectRange = (values, from, to, limit = -1) => {
    /** @type {any[]} */
    const params = [], list = (/** @type {any[]} */ row) => row.map((v) => literal(v, params))
    return select(db, values, `FROM ${quote(name)} WHERE 1
      ${from ? `AND (${key}) > (${list(from)})` : ""} ${to ? `AND (${key}) <= (${list(to)})` : ""}
      ORDER BY ${key} LIMIT ${limit}`, params)
  }
  const size = sum(columns.map((column) => `ifnull(length(CAST(${quote(column)} AS BLOB)), 0)`))
  const end = until.table === name ? until.row : undefined
  let last = after.table === name ? after.row : undefined

  // Each round first asks for sizes, so that it reads no more than fits.
  for (let limit = 32; ;) {
    room.rounds--
    const sizes = await selectRange([size, ...key.map((c) => cell(c, 1)[0])], last, end, limit)
    let count = 0, bytes = 0, largest = 0
    for (; count < sizes.length && bytes < room.bytes; count++) {
      bytes += sizes[count][0] + 8 * columns.length
      largest = Math.max(largest, sizes[count][0])
    }
    if (count === 0) return

    const to = sizes[count - 1].slice(1), parts = Math.ceil((largest + 1) / CELL_PART)
    const cells = await selectRange(columns.flatMap((c) => cell(quote(c), parts)), last, to)
    const rows = parts === 1 ? cells : cells.map((row) => columns.map((_, i) =>
      row.slice(i * parts, (i + 1) * parts).reduce((whole, part) => part ? whole + part : whole)))
    page.tables.push({ name, columns, rows })
    last = to
    room.bytes -= bytes
    if (room.bytes <= 0 || room.rounds <= 0) return { table: name, row: last }
    if (sizes.length < limit) return
    limit = Math.min(Math.ceil(room.bytes / bytes * count) + 1, 10_000)
  }
}

/**
 * Selects any number of values.
 * @param {Database} db @param {string[]} values @param {string} rest @param {any[]} params
 */
async function select(db, values, rest, params) {
  const queries = []
  for (let i = 0; i < values.length; i += COLUMNS) {
    const some = values.slice(i, i + COLUMNS).map((value, n) => `${value} AS _ringfence_${n}`)
    queries.push(`SELECT ${some} ${rest}`)
  }
  const [first, ...others] = await db(queries, params)
  return others.length ? first.map((row, i) => row.concat(...others.map((o) => o[i]))) : first
}

/**
 * Returns the expressions that read a cell exactly: null, a real as a number, or a letter and a
 * text. JavaScript would round a large integer, and repair a text that is not UTF-8.
 * @param {string} column @param {number} parts
 */
function cell(column, parts) {
  const [first, ...others] = Array.from({ length: parts }, (_, i) => parts === 1 ? `hex(${column})`
    : `hex(substr(CAST(${column} AS BLOB), ${i * CELL_PART + 1}` +
      `${i < parts - 1 ? `, ${CELL_PART}` : ""}))`)
  return [`CASE typeof(${column}) WHEN 'integer' THEN 'i' || ${column}
    WHEN 'text' THEN 't' || ${first} WHEN 'blob' THEN 'b' || ${first}
    WHEN 'real' THEN CASE WHEN abs(${column}) = 9e999 THEN iif(${column} > 0, 'r9e999', 'r-9e999')
      WHEN ${column} = 0 AND atan2(${column}, -1) < 0 THEN 'r-0.0' ELSE ${column} END END`,
  ...others]
}

/**
 * Returns SQL for what cell has read. Long bytes are added to params, because a statement is short.
 * @param {any} value @param {any[]} params
 */
function literal(value, params) {
  if (typeof value === "number") return exactReal(value)
  const rest = value.slice(1)
  if (value[0] !== "t" && value[0] !== "b") return rest
  const blob = rest.length < 200 ? `x'${rest}'`
    : `?${params.push(/** @type {any} */ (Uint8Array).fromHex(rest).buffer)}`
  return value[0] === "t" ? `+CAST(${blob} AS TEXT)` : blob
}

/** SQLite may round a decimal fraction wrongly, but scales an integer exactly. @param {number} n */
function exactReal(n) {
  let scale = ""
  for (; !Number.isInteger(n) && Math.abs(n) < 2 ** 31; n *= 2 ** 31) scale += " / 2147483648"
  for (; !Number.isInteger(n); n *= 2) scale += " / 2"
  for (; Math.abs(n) >= 2 ** 63; n /= 2 ** 31) scale += " * 2147483648"
  const [high, low] = [Math.trunc(n), n % 1 * 2 ** 31]
  return `((CAST(${BigInt(high)} AS REAL) + ${low}.0 / 2147483648)${scale})`
}

/** A long chain would exceed the depth of an expression. @type {(terms: string[]) => string} */
const sum = (terms) => terms.length === 1 ? terms[0]
  : `(${sum(terms.slice(0, terms.length >> 1))} + ${sum(terms.slice(terms.length >> 1))})`

/**
 * Returns a stored value as a tree of lists, each with the number of its kind first.
 * @param {unknown} root
 */
function encode(root) {
  /** @type {Map<object, any[]>} */
  const nodes = new Map(), /** @type {Map<any[], number>} */ shared = new Map()

  /** @param {any} value @returns {any} */
  function visit(value) {
    if (value === undefined) return [4]
    if (typeof value === "bigint") return [5, `${value}`]
    if (Object.is(value, -0)) return { number: "-0" }
    if (typeof value === "number" && !Number.isFinite(value)) return { number: `${value}` }
    if (typeof value === "string" && /\p{Surrogate}/u.test(value)) {
      return { units: Array.from({ length: value.length }, (_, i) => value.charCodeAt(i)) }
    }
    if (typeof value !== "object" || value === null) return value

    let node = nodes.get(value)
    if (node) {
      if (!shared.has(node)) shared.set(node, shared.size)
      return [9, shared.get(node)]
    }
    nodes.set(value, node = [])
    const [kind, fields] = split(value)
    node.push(kind)
    if (kind === 14) node.push({ bytes: base64(value) })
    for (const field of fields) node.push(visit(field))
    return node
  }

  const tree = visit(root)
  for (const [value, node] of nodes) { // a Uint8Array that is all of its own buffer is just bytes
    if (value instanceof Uint8Array && value.length === value.buffer.byteLength &&
      node[4][0] === 14 && !shared.has(node[4])) node.splice(0, 5, 2, node[4][1])
  }
  for (const [node, number] of shared) node.push(8, number, node.splice(0))
  return tree
}

/** Returns the kind of an object, and its fields. @param {any} value @returns {[number, any[]]} */
function split(value) {
  const type = Object.prototype.toString.call(value).slice(8, -1)
  const pairs = (/** @type {string[]} */ names) => names.flatMap((name) => [name, value[name]])
  if (Array.isArray(value)) {
    const names = Object.keys(value), { length } = value
    const isDense = names.length === length && (!length || names[length - 1] === `${length - 1}`)
    return isDense ? [0, value] : [10, [length, ...pairs(names)]]
  }
  if (ArrayBuffer.isView(value)) {
    return [15, [type, value.byteOffset, Reflect.get(value, "length") ?? value.byteLength,
      value.buffer]]
  }
  if (value instanceof Error) {
    const base = [DOMException, EvalError, RangeError, ReferenceError, SyntaxError, TypeError,
      URIError, AggregateError].find((error) => value instanceof error) ?? Error
    const own = base === DOMException ? [] : Object.getOwnPropertyNames(value)
      .filter((name) => !/^(name|message|stack)$/.test(name))
    return [18, [base.name, `${value.name}`, `${value.message}`, `${value.stack ?? ""}`,
      ...pairs(own)]]
  }
  switch (type) {
    case "Object": return [1, pairs(Object.keys(value))]
    case "Date": return isNaN(value) ? [17, []] : [3, [value.getTime()]]
    case "Map": return [11, [...value].flat()]
    case "Set": return [12, [...value]]
    case "RegExp": return [13, [value.source, value.flags]]
    case "ArrayBuffer": return [14, []]
    case "Number": case "String": case "Boolean": case "BigInt": return [16, [value.valueOf()]]
    case "Headers": return [19, [...value].flat()]
  }
  throw new TypeError(`a value of the type ${type} cannot be moved`)
}

/** Returns the result of a function, or undefined if it throws. @param {() => any} run */
function attempt(run) {
  try {
    return run()
  } catch {
    return undefined
  }
}

const quote = (/** @type {string} */ name) => `"${name.replaceAll('"', '""')}"`
const hash = (/** @type {string} */ text) =>
  crypto.subtle.digest("SHA-256", new TextEncoder().encode(text))
const base64 = (/** @type {any} */ bytes) => /** @type {any} */ (new Uint8Array(bytes)).toBase64()
const hex = (/** @type {any} */ bytes) => /** @type {any} */ (new Uint8Array(bytes)).toHex()
