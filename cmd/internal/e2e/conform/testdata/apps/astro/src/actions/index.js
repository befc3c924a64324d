import { defineAction } from "astro:actions"
import { z } from "astro/zod"
import { env } from "cloudflare:workers"

export const server = {
  like: defineAction({ input: z.number(), handler: async n => env.Likes.getByName("l").add(n) }),
}
