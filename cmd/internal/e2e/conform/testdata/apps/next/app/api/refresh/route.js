import { revalidatePath } from "next/cache"

export async function POST(request) {
  revalidatePath(await request.json())
  return Response.json("refreshed")
}
