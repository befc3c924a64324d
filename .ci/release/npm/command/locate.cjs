// Prints the directory of the ringfence binary for this platform.
const { dirname, join } = require("node:path")

const { version, optionalDependencies } = require(join(__dirname, "package.json"))
const platform = `${process.platform}-${process.arch}`
const name = `@ringfence/${platform}`
const remedy = `install ringfence-${platform}-${version}.tgz along with the command, ` +
  "or reinstall without --omit=optional"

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

const manifest = findManifest()
const installed = require(manifest).version
if (installed !== version) failToStart(`${name} has version ${installed}; ${remedy}`)
console.log(dirname(manifest))
