export default {
  async fetch(request, env) {
    const { pathname } = new URL(request.url)
    if (pathname === "/api/about") return env.ASSETS.fetch(new URL("/about", request.url))
    const { describe } = await import("./chunks/describe.js")
    return new Response(await describe(pathname, env))
  },
}
