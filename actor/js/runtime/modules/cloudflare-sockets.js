import { refusedFunction } from "./refused.js"

export const connect = refusedFunction("connect")
