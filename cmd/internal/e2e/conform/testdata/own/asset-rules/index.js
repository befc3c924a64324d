export default {
  fetch(request, env) {
    if (!request.url.includes("/binding/")) return new Response("worker")
    return env.ASSETS.fetch(new Request(request.url.replace("/binding/", "/"), request))
  },
}
