// A script from before modules: its bindings are globals, and it declares few of its variables.
/* global GREETING, LIMITS, LINKS, KEY, FetchEvent */
/* global visits: writable, path: writable, i: writable, letters: writable */
const banner = `${GREETING} ${LIMITS.most}`
visits = 0

const routes = {
  "/": () => `${banner} ${KEY} ${self.GREETING} ${typeof ABSENT} ${++visits > 0}`,
  "/loop"() {
    for (i = 0, letters = ""; i < 3; i++) letters += i
    for (i in { a: 1 }) letters += i
    return letters
  },
  "/event": (event) => [event.type, typeof FetchEvent, event.request.method],
  "/later"(event) {
    event.waitUntil(LINKS.put("later", "done"))
    return "soon"
  },
  "/where": ({ request }) => [request.cf.country, request.cf.latitude],
}

const removed = (event) => event.respondWith(new Response("removed"))
addEventListener("fetch", removed)
removeEventListener("fetch", removed)

addEventListener("fetch", (event) => {
  path = new URL(event.request.url).pathname
  if (routes[path]) event.respondWith(new Response(`${routes[path](event)}`))
})

self.addEventListener("fetch", { handleEvent(event) {
  event.respondWith(LINKS.get(path.slice(1))
    .then((value) => new Response(value ?? "none", { status: value ? 200 : 404 })))
} })

addEventListener("scheduled", (event) => event.waitUntil(LINKS.put("cron", event.cron)))
