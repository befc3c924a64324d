/* global defineEventHandler, readBody -- Nuxt imports them */
export default defineEventHandler(event =>
  event.method === "POST" ? readBody(event) : { word: "hello" })
