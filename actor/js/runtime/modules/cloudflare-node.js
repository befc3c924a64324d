import { refusedFunction } from "./refused.js"

export const httpServerHandler = refusedFunction("httpServerHandler")
export const handleAsNodeRequest = refusedFunction("handleAsNodeRequest")
