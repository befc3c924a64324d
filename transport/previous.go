package transport

// takesReports is the last field of every Part. Without it, a gateway of 0.7.0 would leave
// automatic responses to the owner, and so wake the object for each heartbeat.
const takesReports = true
