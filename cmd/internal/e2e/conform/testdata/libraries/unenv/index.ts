// The modules of Node that the runtime or the package unenv provides.
import assert from "node:assert"
import { createHash, createHmac, randomBytes } from "node:crypto"
import { EventEmitter } from "node:events"
import path from "node:path"
import querystring from "node:querystring"
import { format, promisify, types } from "node:util"

const cases = {
  buffer: () => [Buffer.from("grüß").toString("base64"), Buffer.from("_-8", "base64url").toString("hex"),
    Buffer.concat([Buffer.alloc(1), Buffer.from([1])]).readUInt16BE(), Buffer.byteLength("ü")],
  digest: () => [Buffer.isBuffer(createHash("md5").update("a").digest()),
    createHmac("sha1", Buffer.from("k")).update("a").digest().toString("base64")],
  random: () => randomBytes(4).toString("hex").length,
  events() {
    const heard: unknown[] = [], emitter = new EventEmitter().once("a", v => heard.push(v))
    return [emitter.emit("a", 1), emitter.emit("a", 2), heard]
  },
  path: () => [path.join("/a", "../b", "c.txt"), path.extname("c.txt")],
  query: () => querystring.parse("a=1&a=2&b=%C3%BC"),
  base64url: () => [Buffer.from([255, 239]).toString("base64url"), Buffer.byteLength("_-8", "base64url")],
  util: async () => [format("%s=%d", "a", 1), types.isDate(new Date()),
    await promisify((done: any) => done(null, 1))()],
  assert() { try { assert.deepStrictEqual([1], [2]) } catch (error: any) { return error.code } },
}

export default {
  fetch: async (request: Request) => Response.json(await cases[request.url.split("/").pop()]()),
}
