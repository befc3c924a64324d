import { defineCloudflareConfig } from "@opennextjs/cloudflare"
import r2Cache from "@opennextjs/cloudflare/overrides/incremental-cache/r2-incremental-cache"
import { withRegionalCache } from "@opennextjs/cloudflare/overrides/incremental-cache/regional-cache"
import queue from "@opennextjs/cloudflare/overrides/queue/do-queue"
import tagCache from "@opennextjs/cloudflare/overrides/tag-cache/do-sharded-tag-cache"

export default defineCloudflareConfig({
  incrementalCache: withRegionalCache(r2Cache, { mode: "long-lived" }), // in the Cache API
  queue,
  tagCache: tagCache({ baseShardSize: 1 }),
})
