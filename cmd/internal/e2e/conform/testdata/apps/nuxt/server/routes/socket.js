/* global defineWebSocketHandler -- Nuxt imports it */
export default defineWebSocketHandler({
  message(peer, message) { peer.send(`echo ${message.text()}`) },
})
