// Runs the ringfence binary for this platform, and passes on arguments, signals and the exit code.
const { spawn } = require("node:child_process")
const { existsSync } = require("node:fs")
const { constants } = require("node:os")
const { delimiter, dirname, join, sep } = require("node:path")
const { isatty } = require("node:tty")

const { version, optionalDependencies } = require(join(__dirname, "package.json"))
const platform = `${process.platform}-${process.arch}`
const name = `@ringfence/${platform}`
const remedy = `install ringfence-${platform}-${version}.tgz along with the command, ` +
  "or reinstall without --omit=optional"

/** @typedef {import("node:child_process").ChildProcess} Child */

/**
 * @param {string} reason
 * @returns {never}
 */
function failToStart(reason) {
  console.error(`ringfence: cannot start: ${reason}`)
  process.exit(1)
}

/** @returns {string} the path of the binary's package.json */
function findManifest() {
  try {
    return require.resolve(`${name}/package.json`)
  } catch {
    failToStart(name in optionalDependencies ? `the package ${name} is missing; ${remedy}`
      : `this build has no binary for ${platform}; build Ringfence on this machine`)
  }
}

/**
 * Windows sends Ctrl-C to all processes of the console, and ends the binary with this process.
 * @param {string} dir
 * @param {string[]} args
 * @returns {Child}
 */
function startOnWindows(dir, args) {
  for (const signal of ["SIGINT", "SIGBREAK"]) process.on(signal, () => {})
  return spawn(join(dir, "ringfence.exe"), args, { stdio: "inherit" })
}

/**
 * Returns the standard streams, and the descriptors that arguments name, as `<(…)` does.
 * @param {string[]} args
 * @returns {(number | "ignore")[]}
 */
function listDescriptors(args) {
  const named = args.map(arg => Number(/\/(?:dev|proc\/self)\/fd\/(\d{1,3})$/.exec(arg)?.[1] ?? 0))
    .filter(fd => existsSync(`/dev/fd/${fd}`)) // spawn throws for one that is not open
  return Array.from({ length: Math.max(2, ...named) + 1 },
    (_, fd) => fd <= 2 || named.includes(fd) ? fd : "ignore")
}

/**
 * The binary gets its own session, so that signals reach it only through this process. Otherwise
 * one Ctrl-C would arrive twice, and the second one ends the binary without a graceful stop.
 * @param {string} dir
 * @param {string[]} args
 * @returns {Child}
 */
function startOnUnix(dir, args) {
  /** @type {NodeJS.Signals[]} */
  const forwarded = ["SIGINT", "SIGTERM", "SIGQUIT", "SIGCONT"]
  // Node.js forgets that nohup has told it to ignore SIGHUP. But nohup also leaves it no terminal.
  if ([0, 1, 2].some(isatty)) forwarded.push("SIGHUP")
  else process.on("SIGHUP", () => {})
  for (const signal of forwarded) process.on(signal, () => child.kill(signal))
  // The binary ignores these. Node.js would open a debugger's port at one, and end at the other.
  for (const signal of ["SIGUSR1", "SIGUSR2"]) process.on(signal, () => {})
  process.on("SIGTSTP", () => {
    child.kill("SIGSTOP")
    process.kill(process.pid, "SIGSTOP")
  })

  // SIGKILL cannot be forwarded, so the binary watches this process.
  /** @type {NodeJS.ProcessEnv} */
  const env = { ...process.env, RINGFENCE_PARENT: String(process.pid) }
  // The binary suggests commands under the name by which it was started. The short name works in
  // another terminal only after a global installation.
  const binary = join(dir, "ringfence"), isGlobal = !process.argv[1].includes(`node_modules${sep}`)
  if (isGlobal) env.PATH = dir + delimiter + env.PATH
  const child = spawn(binary, args,
    { argv0: isGlobal ? "ringfence" : binary, env, stdio: listDescriptors(args), detached: true })
  return child
}

/**
 * Ends this process as the binary has ended.
 * @param {number | null} code
 * @param {NodeJS.Signals | null} signal
 */
function exitLikeBinary(code, signal) {
  if (signal === null) process.exit(code ?? 1)
  process.removeAllListeners(signal)
  process.kill(process.pid, signal)
  process.exit(128 + constants.signals[signal]) // Node.js ignores SIGPIPE
}

const manifest = findManifest()
const installed = require(manifest).version
if (installed !== version) failToStart(`${name} has version ${installed}; ${remedy}`)
const start = process.platform === "win32" ? startOnWindows : startOnUnix
start(dirname(manifest), process.argv.slice(2))
  .on("error", error => failToStart(`${error.message}; ${remedy}`))
  .on("exit", exitLikeBinary)
