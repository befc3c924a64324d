import { defineAction } from "astro:actions"
import { z } from "astro:schema"

export const server = { double: defineAction({ input: z.number(), handler: (n) => 2 * n }) }
