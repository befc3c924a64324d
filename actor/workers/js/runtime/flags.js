// The compatibility flags of the version: see package compat.
import { host } from "./host.js"

/** Each flag that is on, by the name that enables it. @type {Record<string, true | undefined>} */
export const flags = Object.create(null)

for (const name of host.listFlags().split(" ")) flags[name] = true
