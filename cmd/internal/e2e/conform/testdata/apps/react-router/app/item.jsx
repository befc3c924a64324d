import { env } from "cloudflare:workers"
import { Suspense } from "react"
import { Await, createCookie, redirect } from "react-router"

const makeCookie = () => createCookie("visitor", { secrets: ["example"] })

export async function loader({ params, request }) {
  return {
    likes: await env.Likes.getByName(params.id).add(0),
    price: await env.PRICES.of(params.id),
    who: await makeCookie().parse(request.headers.get("cookie")),
    late: scheduler.wait(50).then(() => "deferred"),
  }
}

export async function action({ params, request }) {
  const form = await request.formData()
  await env.Likes.getByName(params.id).add(Number(form.get("n")))
  const headers = { "set-cookie": await makeCookie().serialize("fan") }
  return redirect(`/item/${params.id}`, { headers })
}

export default function Item({ loaderData: { likes, price, who, late } }) {
  return <main>
    <b>{`${likes} ${price} ${who}`}</b>
    <Suspense><Await resolve={late}>{value => <b>{value}</b>}</Await></Suspense>
  </main>
}
