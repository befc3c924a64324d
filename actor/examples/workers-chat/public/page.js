// The page of the chat. The part of its URL after # names the room.

/** @param {string} id */
const $ = (id) => /** @type {HTMLInputElement} */ (document.getElementById(id))

/** @type {WebSocket | undefined} */
let socket
let lastID = 0

/** @param {{ guests?: string[], messages?: { id: number, name: string, text: string }[] }} news */
function show({ guests, messages = [] }) {
  if (guests) $("status").textContent = `Here: ${guests.join(", ")}`
  for (const { id, name, text } of messages) {
    if (id <= lastID) continue // the history comes again after a new connection
    lastID = id
    const line = document.createElement("li"), who = document.createElement("b")
    who.textContent = name
    line.append(who, " ", text)
    $("messages").append(line)
  }
}

function connect() {
  const url = new URL(`/rooms/${location.hash.slice(1) || "lobby"}`, location.href)
  url.protocol = url.protocol.replace("http", "ws")
  url.searchParams.set("name", $("name").value)
  socket = new WebSocket(url)
  socket.onmessage = ({ data }) => show(JSON.parse(data))
  socket.onclose = () => {
    $("status").textContent = "Connecting again…"
    setTimeout(connect, 1000)
  }
}

$("join").onsubmit = (e) => {
  e.preventDefault()
  if (!$("name").value.trim()) return
  $("join").hidden = true
  $("say").hidden = false
  $("text").focus()
  connect()
}

$("say").onsubmit = (e) => {
  e.preventDefault()
  if (socket?.readyState !== WebSocket.OPEN) return // the text stays in its field
  socket.send($("text").value)
  $("text").value = ""
}

// A page that the browser keeps for its Back button would stay a guest.
addEventListener("pagehide", () => socket?.close())

export {}
