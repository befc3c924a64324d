import { refusedFunction } from "./refused.js"

export const EmailMessage = refusedFunction("EmailMessage")
