// The public Worker. Both of its bindings lead to the Worker "stock".
export default {
  /**
   * @param {Request} request
   * @param {Record<string, any>} env
   */
  async fetch(request, env) {
    const [, name, page = ""] = new URL(request.url).pathname.split("/")
    if (!name) return new Response("name an item, such as /tea\n", { status: 404 })
    switch (`${request.method} /${page}`) {
      case "GET /":
        return new Response(`${await env.ITEMS.getByName(name).countLeft()} left\n`)
      case "GET /orders":
        return env.ITEMS.getByName(name).listOrders()
      case "POST /orders":
        return env.ORDERS.place(name, await request.text())
      default:
        return new Response("not found\n", { status: 404 })
    }
  },
}
