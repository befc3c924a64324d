export default {
  compatibilityDate: "2026-11-01",
  telemetry: false,
  devtools: { enabled: false },
  sourcemap: false,
  nitro: {
    preset: "cloudflare-durable",
    experimental: { websocket: true },
    cloudflare: { deployConfig: true, nodeCompat: true },
  },
}
