import { Suspense } from "react"

export const dynamic = "force-dynamic"

async function Late() {
  await new Promise((resolve) => setTimeout(resolve, 100))
  return <b>late</b>
}

export default function Slow() {
  return <Suspense fallback={<b>waiting</b>}><Late /></Suspense>
}
