// The modules that are a part of another one.
export { win32 as path_win32 } from "./node-path.js"
