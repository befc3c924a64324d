export default {
  fetch(request) {
    if (request.url.endsWith("/mode")) return new Response(import.meta.env.MODE)
    if (!request.headers.has("upgrade")) return new Response("first version")
    const [client, server] = Object.values(new WebSocketPair())
    server.accept()
    server.addEventListener("message", event => server.send(`echo ${event.data}`))
    return new Response(null, { status: 101, webSocket: client })
  },
}
