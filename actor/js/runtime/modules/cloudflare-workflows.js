import { refusedFunction } from "./refused.js"

export const NonRetryableError = refusedFunction("NonRetryableError")
