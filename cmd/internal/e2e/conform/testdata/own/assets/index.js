export default {
  fetch(request, env) {
    const url = new URL(request.url), file = url.searchParams.get("file")
    return file ? env.ASSETS.fetch(new URL(file, url)) : new Response(`Worker: ${url.pathname}`)
  },
}
