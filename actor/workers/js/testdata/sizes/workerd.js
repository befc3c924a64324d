import { measureAll } from "./probes.js"

export default { test() { console.log(JSON.stringify(measureAll(), null, 2)) } }
