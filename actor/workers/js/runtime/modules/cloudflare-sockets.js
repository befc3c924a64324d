export { connect } from "../tcp-socket.js"
