import { get, step } from "../harness.mjs"

const [, names] = await get("/")
for (const where of ["d1", "object"]) {
  for (const name of names) await step(`${where} ${name}`, () => get(`/${where}/${name}`))
}
