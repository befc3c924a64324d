import { NextResponse } from "next/server"

export const config = { matcher: "/old" }

export const middleware = (request) => NextResponse.redirect(new URL("/visit", request.url))
