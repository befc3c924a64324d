// Parses an upload in each of the ways that csv-parse offers.
import { Readable } from "node:stream"
import { pipeline } from "node:stream/promises"
import { createGunzip } from "node:zlib"
import { parse } from "csv-parse"

const ways = {
  "/callback": async (request) => {
    const text = await request.text()
    return new Promise((resolve, reject) =>
      parse(text, { columns: true }, (error, rows) => error ? reject(error) : resolve(rows)))
  },
  "/pipe": (request) => Readable.fromWeb(request.body).pipe(parse({ cast: true })).toArray(),
  "/sum": (request) => pipeline(request.body, createGunzip(), parse(), async (rows) => {
    let sum = 0
    for await (const [, amount] of rows) sum += Number(amount)
    return sum
  }),
}

export default {
  async fetch(request) {
    try {
      return Response.json(await ways[new URL(request.url).pathname](request))
    } catch (error) {
      return Response.json(error.code ?? `${error}`, { status: 400 })
    }
  },
}
