// What the Workers projects of this repository use beyond a browser's API. Cloudflare's own
// declarations cannot be loaded beside those of a browser.

declare module "cloudflare:workers" {
  export const env: Record<string, any>
  export class DurableObject {
    constructor(ctx: any, env: any)
    ctx: any
    env: any
  }
  export class WorkflowEntrypoint {
    constructor(ctx: any, env: any)
    ctx: any
    env: any
  }
  export class WorkerEntrypoint {
    constructor(ctx: any, env: any)
    ctx: any
    env: any
  }
}

declare const HTMLRewriter: new () => any
declare const URLPattern: new (init: object) => { test(url: string): boolean }
declare const WebSocketPair: new () => { 0: WebSocket, 1: WebSocket }

interface WebSocket {
  serializeAttachment(value: unknown): void
  deserializeAttachment(): any
}
