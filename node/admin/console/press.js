// Tells whether a click is in progress. A browser drops a click if its element is replaced or moves
// away between the press and the release, so responses and the tail's lines wait meanwhile.

const longestPress = 3000 // milliseconds; a menu or a dialog may swallow the release
const tapDelay = 100 // milliseconds from lifting a finger to its click

/** @type {(() => void)[] | null} those who wait, or null if nothing is pressed */
let waiting = null
/** @type {ReturnType<typeof setTimeout> | undefined} */
let timer

/** @param {number} ms */
function releaseIn(ms) {
  clearTimeout(timer)
  timer = setTimeout(() => {
    waiting?.forEach(resume => resume())
    waiting = null
  }, ms)
}

addEventListener('pointerdown', e => {
  const target = /** @type {Element} */ (e.target)
  if (!target.closest('a, button, summary, label, [role=option]')) return
  waiting ??= []
  releaseIn(longestPress)
}, true)
addEventListener('pointerup', () => releaseIn(tapDelay), true)
for (const type of ['click', 'pointercancel', 'change']) {
  addEventListener(type, () => releaseIn(0), true)
}

export const isPressed = () => waiting !== null

/** @returns {Promise<void>} */
export const released = () => new Promise(resume => waiting ? waiting.push(resume) : resume())
