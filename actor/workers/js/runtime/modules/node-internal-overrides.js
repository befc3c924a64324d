// Replacements for single functions of unenv that answer wrongly. Only stored bundles import them.
import { host } from "../host.js"
import { load } from "../lazy.js"
import { refusedFunction } from "./refused.js"

/** @param {unknown} text */
export const isIP = (text) => host.ipVersion(`${text}`)
/** @param {unknown} text */
export const isIPv4 = (text) => isIP(text) === 4
/** @param {unknown} text */
export const isIPv6 = (text) => isIP(text) === 6

/** Returns the runtime's share of node:net or node:tls. @param {"net" | "tls"} name */
export const loadSockets = (name) => load(`./modules/node-${name}.js`)[name]

/** Returns "" for an invalid name. @param {unknown} domain */
export const domainToASCII = (domain) =>
  URL.canParse(`ws://${domain}`) ? new URL(`ws://${domain}`).hostname : ""

export const serialize = refusedFunction("v8.serialize")
export const deserialize = refusedFunction("v8.deserialize")

/** @param {object} unenv @param {unknown} [streams] */
export const completeHTTP = (unenv, streams) =>
  load("./modules/node-http.js").completeHTTP(unenv, streams)
