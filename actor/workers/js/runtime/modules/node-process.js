import { process } from "../process.js"
import { refusedFunction } from "./refused.js"

export default process

export const {
  abort, arch, argv, argv0, chdir, config, cpuUsage, cwd, emitWarning, env, execArgv, execPath,
  exit, exitCode, features, getgid, getuid, hrtime, kill, memoryUsage, nextTick, pid, platform,
  ppid, release, stderr, stdin, stdout, title, umask, uptime, version, versions, getBuiltinModule,
} = process

// These are not properties of process, because libraries test for them before they call them.
export const {
  availableMemory, binding, constrainedMemory, dlopen, execve, getActiveResourcesInfo,
  getegid, geteuid, getgroups, hasUncaughtExceptionCaptureCallback, initgroups,
  loadEnvFile, resourceUsage, send, setegid, seteuid, setgid, setgroups, setSourceMapsEnabled,
  setuid, setUncaughtExceptionCaptureCallback,
} = new Proxy(process, { get: (_, name) => refusedFunction(`process.${String(name)}`) })
