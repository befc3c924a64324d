// Every function that crosses between Go and JavaScript. tsc checks the JavaScript side against
// this file, and border_test.go the Go side.
import type { Context, Pending } from "./host.js"

type Bytes = ArrayBufferLike | Uint8Array
type Pair = [name: string, value: string]
/** A packed value: see "JavaScript values" in ../README.md. */
type Tree = null | boolean | number | string | Bytes | Tree[]
/** The number of an operation, which a later step settles with a T. */
type Op<T> = number & { result?: T }
type Thrown = [thrown: Tree, name: string, message: string, stack: string, origin?: string]
type Failure = [name: string, message: string,
  call?: [app: string, retryable: boolean, overloaded: boolean, remote: boolean, reset: boolean,
    origin: string]]
/** The content depends on the kind of the call: see wire.go. */
type Result<T = any> = [returned: true, content: T] | [returned: false, thrown: Tree]
type Data = string | ArrayBuffer
export type Row = (Data | number | null)[]

export type QueryResult = [columns: string[], rows: Row[], written: number, hasMore: boolean]

/** The state of an SQL cursor. */
export interface Query {
  columns: string[]
  /** The current batch. */
  rows: Row[]
  /** There may be later batches. */
  hasMore: boolean
  /** The index of the next row in the batch. */
  at: number
  /** The number of rows in earlier batches. */
  earlier: number
  /** The batch as objects, once one was needed. */
  named: Record<string, any>[] | null
  /** The copy of columns that the code may change. */
  names?: string[]
  /** The arguments of readRows, which are there if hasMore is set. */
  context?: any
  rest?: any
}
type Frame = Data | [code: number, reason: string]
/** A number in place of a body names an inlet. */
type Sent = [method: string, url: string, lines: string, body: string | Bytes | number | null]
type Incoming = Data | [inlet: number, length: number] | null
/** The code and the text of an error, or "" and the ID of a message, or why none was sent. */
export type EmailResult = [code: string, text: string, omission?: string, level?: "warn" | "error"]
type Answer = [status: number, statusText: string, lines: string, body: Data | null, rest: unknown,
  encoded: boolean, socket: unknown, context?: number, length?: number]
/** props is JSON, or "=" and a structured clone in base64. */
type Entrypoint = [exported: string, props: string]
type External = [name: string, kind: "service"] | [name: string, kind: "absent", why: Failure] |
  [name: string, kind: "local", local: [module: string, props: string]] |
  [name: string, kind: "missing", what: string] | [name: string, kind: "omitted", worker: string] |
  [name: "", kind: "loaded",
    loaded: [env: ArrayBuffer, hasTails: boolean, mayEvalAtStartup: boolean]] |
  [name: string, kind: "store" | "export",
    store: [module: string, cls: string, key: string, props: string]]
/** A number as content names an inlet. rest names a pipe for Go, and an inlet for JavaScript. */
type PayloadBody = [content: string | Bytes | number | null, rest: number | null, length: number]
type Form<B> = (Pair | [name: string, content: B, filename: string, type: string])[]
type Key = [type: KeyType, data: ArrayBuffer, bits?: number, exponent?: ArrayBuffer]
/** A value of Go: see engine/native.go. */
export type Native = { native: never }
export type FacetStart = [id: string, props: Bytes | null]
/** The stubs of a value: see session_value.go. */
export type Received = [receipt: number, count: number, inSession: boolean]
/** The name is empty for caches.default. lines are the request's. */
export type CacheKey = [name: string, url: string, lines: string]
type Signing = [der: Bytes, data: Bytes, hash: string | undefined, saltSize: number | null]

export type TokenField = "name" | "namespace" | "text" | "last" | "removed" | "doctype" |
  "attribute" | "attributes"

type TCPResult<T> = [ok: true, value: T] | [ok: false, code: string, message: string] | false
type Certificate = [commonName: string, altNames: string, der: ArrayBuffer]

/** A bare string has no kind. outbound is the address of a service, or empty for the network. */
export type LoadedCode = [date: string, flags: string[], main: string,
  modules: [name: string, kind: string, source: string | Bytes][], env: Bytes,
  outbound: string | null, tails: string[], limits: [cpuMs: number, subRequests: number]]

// Workflows: see program/workflow.go.
export type StepConfig = [retries: number, delay: number, backoff: string, timeout: number,
  given: string]
export type Verdict = "returned" | "threw" | "gave-up" | "unfit" | "unstarted"
export type StoredResult = [value: ArrayBuffer | null, json: string, name: string, message: string]
export type Order = [action: "settle" | "attempt" | "rollback" | "expire", ask: number,
  attempt: number, count: number, tries: number, given: string, time: number, result: StoredResult,
  cause: StoredResult, excused: number]

/** A message of a queue. Its type says whether text or data has the body. */
export type Delivery = [id: string, sent: number, attempts: number, type: string, text: string,
  data: ArrayBuffer | null]

/** What JavaScript calls: see funcs.go. */
export interface Host {
  done(wait: number, ...end: [ok: true, result: unknown] | [ok: false, ...Thrown]): void
  log(level: "debug" | "info" | "log" | "warn" | "error", text: string, args?: string): void
  uncaught(text: string, stack: string): void
  notice(text: string, stack: string): void
  noteSecret(name: string): void
  /** The stores of AsyncLocalStorage. The engine carries them along each continuation. */
  getStores(): Map<object, any> | undefined
  setStores(stores: Map<object, any> | undefined): void
  loadModule(path: string): { all: any }
  resume(scope: number): void
  mapStack(stack: string): string
  /** The built-in modules, separated by spaces. */
  listModules(): string
  readBundle(): ArrayBuffer
  /** The compatibility flags that are on, separated by spaces. */
  listFlags(): string
  /** Whether QuickJS must call Error.prepareStackTrace. */
  preparesStacks(): boolean
  nameVersion(): string
  listClasses(): [exported: string, cls: string][]
  now(): number
  setTimer(id: number, ms: number, repeats: boolean): void
  weakenTimer(id: number): void
  clearTimer(id: number): void
  packPlain(value: unknown, forGo: boolean): ArrayBuffer | null | undefined
  copyPlain<T>(value: T): T | undefined
  decodeValue(msgpack: Bytes): Tree
  keyOfText(cls: string, text: string): string
  keyOfName(cls: string, name: string): string
  textOfKey(cls: string, key: string): string
  uniqueKey(cls: string): string
  namesCall(method: string): boolean
  call(op: Op<Result>, cls: string, key: string, stub: number, method: string, kind: string,
    content?: Tree): void
  callStore(op: Op<[ok: true, reply: Tree] | [ok: false, code: string, message: string]>,
    cls: string, key: string, method: string, once: boolean, arg: Tree): void
  callStoreAtEnd(claim: number, cls: string, key: string, method: string, arg: Tree): void
  dropClaim(claim: number): void

  // Worker loaders: see loader_funcs.go.
  openWorker(stub: number, binding: string, id: string | null): Native
  needsCode(worker: Native): boolean
  supplyCode(worker: Native, code: LoadedCode): void
  failCode(worker: Native, ...thrown: Thrown): void
  allowsExperiments(): boolean

  // Stubs: see session.go.
  addressService(binding: string): string
  openSending(sending: number, targets: number): void
  closeSending(sending: number): void
  receiveOwn(sending: number): Received
  adoptStub(receipt: number, index: number): Native
  disposeStub(stub: Native): void
  useStub(op: Op<Result>, stub: Native, pathAndArguments: Tree): void
  takeStubCall(call: number): [sending: number, index: number, pathAndArguments: Tree]
  notePath(path: string): void
  answerStub(call: number, returned: boolean, resultOrThrown: Tree): void

  get(context: number, key: string): [Tree] | null
  /** Returns the results of get for the first keys, at least for one. */
  getMany(context: number, keys: string[]): ([Tree] | null)[]
  put(context: number, unconfirmed: boolean, keysAndValues: Tree[]): void
  delete(context: number, keys: string[]): number
  /** Returns whether it stopped at pageBytes, then keys and values; null for an empty range. */
  list(context: number, start: string, end: string | null, prefix: string, reverse: boolean,
    limit: number, pageBytes: number): [boolean, ...Tree[]] | null
  keyBytes(context: number): number
  deleteAll(context: number): void
  noteCleared(context: number): void
  getAlarm(context: number): number | null
  setAlarm(context: number, at: number): void
  deleteAlarm(context: number): void
  /** For a statement without columns, it returns only the number of rows written. */
  sql(context: number, query: string, args: (string | number | Bytes | null)[], turn?: number):
    QueryResult | number
  takeRows(context: number): Native
  /** No rows say that the cursor has ended. */
  readRows(context: number, rest: Native): Row[]
  closeRows(context: number, rest: Native): void
  abort(context: number, reason: string, retryAlarm: boolean): never

  openFacet(context: number, name: string): Native
  describeFacet(context: number, stub: Native): [key: string, mustStart: boolean]
  startFacet(context: number, stub: Native, exported: string, props: Bytes | null, id: string,
    worker: Native | null): void
  failFacet(context: number, stub: Native, thrown: Tree): void
  abortFacet(context: number, name: string, reason: Tree): void
  deleteFacet(context: number, name: string): void
  transactionSync(context: number): void
  rollback(context: number, transaction: number): void
  transaction(op: Op<null>, context: number): void
  block(op: Op<null>, context: number): void
  sync(op: Op<null>, context: number): void
  currentBookmark(op: Op<string>, context: number): void
  bookmarkForTime(op: Op<string>, context: number, millis: number): void
  restoreNextSession(op: Op<string>, context: number, bookmark: string): void

  // The Cache API: see internal/cache/funcs.go.
  matchCache(op: Op<[status: number, statusText: string, lines: string, encoded: boolean,
    body: ArrayBuffer | [inlet: number, length: number]] | null>, key: CacheKey): void
  deleteCache(op: Op<boolean>, key: CacheKey): void
  /** null: the response must not be stored. */
  beginPut(key: CacheKey, status: number, statusText: string, lines: string, encoded: boolean,
    length: number): Native | null
  /** false: the response has no room. */
  writePut(put: Native, piece: string | Bytes, isLongClone: boolean): boolean
  commitPut(op: Op<boolean>, put: Native, lastPiece: string | Bytes): void
  abandonPut(put: Native): void

  // A string in place of an answer or a piece describes a network failure.
  fetch(op: Op<Answer | string>, inlet: number,
    ...request: [...Sent, keepEncoded: boolean, follows: boolean]): void
  fetchAI(...args: Parameters<Host["fetch"]>): void
  sendEmail(op: Op<EmailResult>, draft: string, contents: Uint8Array[], binding: string): void
  replyEmail(op: Op<EmailResult>, draft: string, contents: Uint8Array[], context: number): void
  forwardEmail(op: Op<EmailResult>, to: string, headers: string, context: number): void
  explainFinalEmail(exception: string): string
  allowRate(namespace: string, key: string, delta: number, limit: number, seconds: number): boolean
  fetchAsset(...args: Parameters<Host["fetch"]>): void
  fetchObject(op: Op<Result<Answer>>, cls: string, key: string,
    request: [...Sent, cf?: string], stub: number, keepEncoded: boolean): void
  fetchService(op: Op<Result<Answer>>, inlet: number, binding: string,
    request: [...Sent, cf?: string], keepEncoded: boolean): void
  readInlet(op: Op<Result<[piece: ArrayBuffer, last: boolean]> | string>, inlet: number,
    context: number, whole: boolean): void
  readUpload(op: Op<Result<[piece: ArrayBuffer, last: boolean]> | string>, inlet: number,
    context: number, claim: number, cls: string, key: string, limit: number): void
  peekInlet(op: Op<ArrayBuffer | null>, inlet: number): void
  openInlet(length: number): number
  writeInlet(op: Op<boolean>, inlet: number, piece: Bytes, last: boolean): void
  awaitInlet(op: Op<null>, inlet: number): void
  checkBodySize(bytes: number): void
  closeInlet(inlet: number): void
  writePipe(pipe: number, chunk: string | Bytes): boolean
  endPipe(pipe: number, ...failure: [] | Thrown): void
  linger(): void
  watchRequest(): void
  decideMessage(context: number, index: number, retry: boolean, delaySeconds: number): void
  declineRetry(context: number): void
  encodeMessage(value: Tree): ArrayBuffer
  decodeMessage(body: Bytes): Tree
  askStep(context: number, id: number, parent: number, kind: string, name: string,
    config: StepConfig | null, rollback: StepConfig | null, duration: number, isTime: boolean,
    type: string): void
  endAttempt(context: number, attempt: number, verdict: Verdict, delay: number, value: Tree,
    name?: string, message?: string, stack?: string, origin?: string): void
  noteOutage(context: number, message: string): void
  parseDuration(text: string): number | null
  beginWork(): number
  endWork(work: number): void
  hasWaitUntil(): boolean

  openSocket(op: Op<[Result<Answer>, link: number, lingers: boolean]>, cls: string, key: string,
    request: [...Sent, cf?: string]): void
  dialObject(op: Op<Result<Answer>>, cls: string, key: string, request: [...Sent, cf?: string],
    inlet: number): void
  dialServer(op: Op<Answer | string>, inlet: number, url: string, lines: string,
    keepEncoded: boolean): void
  readServer(op: Op<Frame>, inlet: number): void
  sendToServer(inlet: number, data: string | Bytes): void
  closeServer(inlet: number, code: number, reason: string): void
  retryServer(inlet: number): void
  // TCP sockets. A failure of the network is a result, and false means that the gate stayed shut.
  dialTCP(op: Op<TCPResult<[remote: string, local: string]>>, inlet: number, host: string,
    port: number): void
  secureTCP(op: Op<TCPResult<Certificate>>, inlet: number, name: string,
    verify: "full" | "chain" | "none", pems: [roots: string, cert: string, key: string]): void
  lookUpHost(op: Op<TCPResult<string[]>>, name: string): void
  readTCP(op: Op<TCPResult<ArrayBuffer | null>>, inlet: number): void
  /** null ends the sending half. */
  writeTCP(op: Op<TCPResult<null>>, inlet: number, piece: Bytes | null): void
  describeHyperdrive(binding: string): string | [connectionString: string, host: string,
    port: number, user: string, password: string, database: string, scheme: string]
  localSocket(): number
  readSocket(op: Op<Frame>, link: number): void
  newestUpgrade(): number
  checkMessage(data: string | Bytes): void
  socketSend(link: number, data: string | Bytes): void
  socketRepeat(link: number): boolean
  socketClose(link: number, code: number, reason: string): void
  socketHibernate(link: number, tags: string[] | null, attachment: Bytes | null | undefined): void
  socketAttach(link: number, attachment: Bytes): void
  socketAttachment(link: number): ArrayBuffer | null
  socketTags(link: number): string[] | null
  socketAnswered(link: number): number | null
  socketsUnlisted(context: number): [link: number, tags: string[]][] | null
  autoResponse(context: number): [request: string, response: string] | null
  setAutoResponse(context: number, ...pair: [] | [request: string, response: string]): void
  socketTimeout(context: number): number
  setSocketTimeout(context: number, ms: number): void
  encodeAttachment(value: Tree): ArrayBuffer
  decodeAttachment(attachment: Bytes): Tree

  encodeText(text: string): ArrayBuffer
  encodeInto(text: string, target: Uint8Array): [read: number, written: number]
  decodeText(bytes: Bytes, keepBOM: boolean, fatal: false): string
  decodeText(bytes: Bytes, keepBOM: boolean, fatal: boolean): string | null
  openCharacter(bytes: Bytes): number
  findEncoding(label: string): string
  decodeLegacy(encoding: string, bytes: Bytes, state: number, last: boolean, fatal: boolean):
    [text: string | null, open: number, state: number]
  guessSubtags(locale: string): string[]
  findCollation(locale: string, kind: string): number
  collate(a: string, b: string, collation?: number, numeric?: boolean, sensitivity?: string): number
  findZone(name: string): string | null
  readZone(zone: string, time: number): [seconds: number, abbreviation: string]
  readLocale(locale: string, section: string): string
  countCurrencyDigits(code: string): number
  selectPlural(locale: string, ordinal: boolean, whole: string, fraction: string): string
  atob(text: string): string | null
  btoa(text: string): string | null
  parseURL(url: string, base: string | null): string[] | null
  changeURL(href: string, part: string, value: string): string[] | null
  parseQuery(query: string): Pair[]
  formatQuery(entries: Pair[]): string
  parseForm(contentType: string, body: Bytes): Form<ArrayBuffer> | string
  encodeForm(form: Form<Bytes>): [contentType: string, body: ArrayBuffer]

  /** The name of the engine's class, such as "Map" or "Proxy"; empty for a primitive. */
  classOf(value: unknown): string
  /** The state and result of a promise, or the target and handler of a live proxy. */
  peek(value: unknown): any[]
  /** The own keys of an array, a typed array or a String, without its indices. */
  namedKeys(value: unknown): (string | symbol)[]
  /** Returns an object for each row. Of columns with one name, the last gives the value. */
  nameRows(columns: string[], rows: unknown[][]): Record<string, any>[]
  /** True only if each cell is null, text, or a finite number other than -0. */
  fitJSON(rows: unknown[][]): boolean
  measureText(text: string, encoding: string): number
  writeText(text: string, encoding: string, target: Bytes): number
  readText(bytes: Bytes, encoding: string): string | null
  isEncoded(bytes: Bytes, encoding: string): boolean
  compareBytes(a: Bytes, b: Bytes): number
  findBytes(bytes: Bytes, wanted: Bytes, from: number, backward: boolean): number
  swapBytes(bytes: Bytes, wordSize: number): void
  ipVersion(text: string): number

  randomBytes(size: number): ArrayBuffer
  randomUUID(): string
  equalBytes(a: Bytes, b: Bytes): boolean
  bytesFromText(text: string, encoding: string): ArrayBuffer
  textFromBytes(bytes: Bytes, encoding: string): string
  hashUpdate(hash: string, state: Bytes | null, data: Bytes): ArrayBuffer
  hashSum(hash: string, state: Bytes | null, data?: Bytes): ArrayBuffer
  hmac(hash: string, key: Bytes, parts: Bytes[]): ArrayBuffer
  pbkdf2(hash: string, password: Bytes, salt: Bytes, iterations: number, size: number): ArrayBuffer
  hkdf(hash: string, secret: Bytes, salt: Bytes, info: Bytes, size: number): ArrayBuffer
  ecdh(privateDER: Bytes, publicDER: Bytes): ArrayBuffer
  aesCBC(encrypt: boolean, key: Bytes, iv: Bytes, data: Bytes): ArrayBuffer
  aesGCM(encrypt: boolean, key: Bytes, iv: Bytes, data: Bytes, additional: Bytes | null,
    tagBits: number): ArrayBuffer
  generateKeys(family: string, bits?: number, exponent?: Bytes): [publicKey: Key, privateKey: Key]
  importKey(format: string, data: Bytes | string[], family: string): Key
  exportKey(format: "raw" | "traditional", isPrivate: boolean, der: Bytes): ArrayBuffer
  exportKey(format: "jwk", isPrivate: boolean, der: Bytes): Pair[]
  readKey(label: string, der: Bytes): [family: string, publicKey: Key, privateKey?: Key]
  sign(...args: [...Signing, asDER?: boolean]): ArrayBuffer
  verify(...args: [...Signing, signature: Bytes, asDER?: boolean]): boolean
  aesCTR(key: Bytes, counter: Bytes, counterBits: number, data: Bytes): ArrayBuffer
  aesKW(wrap: boolean, key: Bytes, data: Bytes): ArrayBuffer
  chachaPoly(encrypt: boolean, key: Bytes, iv: Bytes, data: Bytes, additional: Bytes): ArrayBuffer
  cryptRSA(encrypt: boolean, isPrivate: boolean, der: Bytes, data: Bytes,
    oaepHash: string | undefined, label: Bytes | null): ArrayBuffer
  openCipher(encrypt: boolean, block: string, mode: string, key: Bytes, iv: Bytes): Native
  runCipher(cipher: Native, data: Bytes): ArrayBuffer
  scrypt(password: Bytes, salt: Bytes, n: number, r: number, p: number, size: number): ArrayBuffer
  isPrime(candidate: Bytes): boolean

  openCodec(compress: boolean, format: string, level: number, windowBits: number,
    dictionary?: Bytes, checksum?: boolean): Native
  runCodec(codec: Native, input: Bytes | null, flush: number, level: number):
    [output: ArrayBuffer, state: string, unused: number]
  closeCodec(codec: Native): void
  hasRoom(bytes: number): boolean
  crc32(data: Bytes, start: number): number

  checkSelector(selector: string): void
  openRewriter(charset: string, rules: [kind: number, selector: string | null][],
    esiIsVoid: boolean): Native
  closeRewriter(rewriter: Native): void
  writeHTML(rewriter: Native, input: Bytes, last: boolean): void
  /** The low three bits are an action of internal/rewrite, and the others its argument. */
  advanceHTML(rewriter: Native): number
  insertHTML(rewriter: Native, content: Bytes, last: boolean): void
  takeHTML(rewriter: Native): ArrayBuffer
  readToken(rewriter: Native, field: TokenField, attribute: string): any
  changeToken(rewriter: Native, what: string, first: string, second: string): void
  /** A number as content names a stream. */
  editToken(rewriter: Native, method: string, content: string | number, html: boolean): void
  watchEndTag(rewriter: Native): number
}

/** What Go calls: the exports of main.js. */
export interface Exports {
  configure: (jsonVars: Pair[], secrets: Pair[], bindings: [name: string, cls: string,
    isGo: boolean][], missingKinds: Pair[], virtualTime: boolean, assetsBinding: string,
    external: External[], offline: boolean) => void
  loaded: (namespace: Record<string, any>) => [classes: string[], handlers: string[]]
  event: (context: number, wait: number, name: keyof Handlers, ...args: unknown[]) => void
  settle: (context: number, op: number, ok: boolean, resultOrFailure: any) => void
  timer: (context: number, id: number) => void
  resume: (context: number, scope: number) => void
  inTransaction: () => boolean
  drop: (contexts: number[]) => void
  failure: (...args: Failure) => Error
  handledLate: (promise: Promise<unknown>) => void
  unhandled: (promise: Promise<unknown>, reason: unknown) => void
}

/** What Go starts through the export event. */
export interface Handlers {
  /** Returns the class's idempotencyTtl as a duration of Go, if it has one. */
  construct: (c: Context, exported: string, cls: string, key: string,
    name: string | null, facet?: FacetStart) => string | null
  method: (c: Context, name: string | null, args: Tree) => Tree | Pending
  methodWithStubs: (c: Context, name: string | null, args: Tree) => Promise<Tree>
  stubEvent: (c: Context, sending: number, index: number, pathAndArguments: Tree) => Promise<Tree>
  stubCall: (c: Context, call: number) => void
  releaseTarget: (c: Context, sending: number, index: number) => void
  plain: (c: Context, name: string, args: Tree[]) => Tree | Pending
  alarm: (c: Context, retryCount: number, isRetry: boolean, at: number) => null | false | Pending
  section: (c: Context, op: number) => Promise<void>
  fetch: (c: Context, method: string, url: string, lines: string, body: Incoming,
    cf: string | null) => Answer | Pending
  request: (c: Context, method: string, url: string, lines: string,
    body: Incoming, entrypoint: Entrypoint | null, cf: string) => Answer | Pending
  entrypoint: (c: Context, entrypoint: Entrypoint) => void
  email: (c: Context, from: string, to: string, lines: string,
    raw: [inlet: number, length: number]) => Promise<string | null>
  tail: (c: Context, eventsInJSON: string) => Pending
  scheduled: (c: Context, cron: string, time: number) => Promise<void>
  queue: (c: Context, queue: string, deliveries: Delivery[], count: number, bytes: number,
    oldest: number) => Promise<void>
  workflow: (c: Context, exported: string, workflow: string, instance: string, created: number,
    params: ArrayBuffer, rollbacks: number) => void
  workflowOrder: (c: Context, order: Order) => void
  pump: (c: Context, pipe: number, resumes: boolean) => void
  disconnect: (c: Context) => void
  abandon: (c: Context) => void
  linger: (c: Context) => Promise<void>
  awaitsProgram: (c: Context) => boolean
  socketUpgraded: (c: Context, name: number | null, link: number, oldest: number) => void
  socketUnwanted: (c: Context, name: number, why: string) => never
  socketMessage: (c: Context, link: number, data: Data) => void
  socketClosed: (c: Context, link: number, code: number, reason: string) => void
  socketRetry: (c: Context, inlet: number) => void
  socketGone: (c: Context, link: number) => void
}
