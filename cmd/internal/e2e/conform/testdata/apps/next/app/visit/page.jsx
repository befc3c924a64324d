import { cookies } from "next/headers"
import { redirect } from "next/navigation"

async function sign(form) {
  "use server"
  const jar = await cookies()
  jar.set("name", form.get("name"))
  redirect("/visit")
}

export default async function Visit() {
  const name = (await cookies()).get("name")?.value ?? "stranger"
  return <form action={sign}><b>{name}</b><input name="name" /></form>
}
