import {ask, problemOf, refused} from './api.js'
import {cluster, forgetCluster, poll, silent, watch} from './health.js'
import {isFault, isUpdate} from './findings.js'
import {date, h, note, plural, tell, visible} from './dom.js'
import {say} from './live.js'
import {keepScrolling} from './scroll.js'
import {openEntry, watchHistory} from './state.js'

// The first page's code is loaded before the others', so that it is there at once.
const pages = {
  '': () => import('./cluster.js'),
  objects: () => import('./objects.js'),
  object: () => import('./object.js'),
  queues: () => import('./queues.js'),
  runs: () => import('./runs.js'),
  store: () => import('./store.js'),
  tail: () => import('./tail.js'),
  tokens: () => import('./tokens.js'),
  workers: () => import('./workers.js'),
}
const main = document.querySelector('main')
let leave = new AbortController()

function decode(part) {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

// show draws the page that the address names. What the page before was doing ends.
async function show() {
  leave.abort()
  const {signal} = leave = new AbortController()
  const {path, query} = openEntry()
  const [name, ...rest] = path.replace(/^#\/?/, '').split('/').map(decode)
  const known = Object.hasOwn(pages, name) && !(name === 'object' && !rest[1]) ? name : ''
  const section =
    {object: 'objects', queues: 'workers', runs: 'objects', store: 'workers'}[known] ?? known
  for (const a of document.querySelectorAll('header nav a')) {
    if (a.dataset.page === section) a.setAttribute('aria-current', 'page')
    else a.removeAttribute('aria-current')
  }
  document.title = [...rest.slice(0, 2).map(visible), 'Ringfence'].join(' · ')
  const {page} = await pages[known]().catch(() => ({page: missingPage}))
  if (signal.aborted) return
  main.replaceChildren(page(rest, query, signal))
  keepScrolling(main, signal)
}

// A browser does not try again to load a module that has failed.
const missingPage = () => h('section', {class: 'page'},
  h('p', {class: 'note bad'}, `Cannot load this page from ${location.host}.`),
  h('p', {}, h('button', {onclick: () => location.reload()}, 'Reload')))

// login asks for the token once. The port then gives this browser a cookie.
function login() {
  leave.abort()
  forgetCluster()
  if (main.querySelector('#token')) return
  const said = note()
  const token = h('input', {id: 'token', type: 'password', required: true,
    autocomplete: 'current-password'})
  // Only the page can keep a token from the network: the node would refuse it too late.
  const consent = isSecureContext ? null : h('label', {class: 'check'},
    h('input', {id: 'plain', type: 'checkbox', required: true}),
    'Send it unencrypted, because I trust this network. Otherwise use an SSH tunnel, or start ' +
    'the node with --http-tls.')
  main.replaceChildren(h('form', {class: 'login', onsubmit: async e => {
    e.preventDefault()
    const answer = await fetch('../v1/admin/login',
      {method: 'POST', body: JSON.stringify({token: token.value})}).catch(() => null)
    if (answer?.ok) {
      logout.hidden = false
      localStorage.setItem('login', String(Date.now())) // tells logins apart: see state.js
      show()
    } else if (answer && (answer.status !== 401 || token.value.includes('rf1_'))) {
      tell(said, (await problemOf(answer)).message, true)
    } else {
      tell(said, answer ? 'Wrong token.' : 'The node does not answer.', true)
    }
  }}, h('h1', {}, 'Who are you?'), h('label', {}, 'Token', token), consent,
  h('button', {class: 'main'}, 'Log in'), said))
  token.focus()
}

const logout = document.querySelector('#logout')
logout.hidden = !localStorage.getItem('login')
logout.addEventListener('click', async () => {
  await ask('logout').catch(() => {})
  localStorage.removeItem('login')
  openEntry() // erases what the page has kept
  logout.hidden = true
  login()
})

const health = document.querySelector('#health'), stale = document.querySelector('#stale')

// showLimited is for a deployer, which may see its Workers but not the cluster.
function showLimited() {
  health.textContent = health.title = 'limited access'
  health.classList.remove('bad', 'updating')
  if (!location.hash.replace(/^#\/?/, '')) location.replace('#/workers')
}

watch(() => {
  const {status: s, error, findings, unchecked, heard} = cluster
  stale.hidden = !heard || !error || error.status === 403
  if (!stale.hidden) say(stale, `Not current: the last response came at ${date(heard)}.`)
  if (!s && !error) return health.replaceChildren()
  if (error?.status === 403) return showLimited()
  const gone = s?.nodes.filter(silent).map(n => n.addr || n.id) ?? []
  const faults = findings?.filter(isFault).length, updates = findings?.some(isUpdate)
  const wrong = error || unchecked || faults || gone.length
  const words = error ? error.message : gone.length ?
    `${gone.join(', ')} ${gone.length > 1 ? 'do' : 'does'} not answer` :
    faults ? plural(faults, 'problem') : unchecked ? 'health is not known' :
      updates ? 'update in progress' : `${s.nodes.length} of ${s.nodes.length} nodes answer`
  if (health.textContent !== words) health.textContent = health.title = words
  health.classList.toggle('bad', Boolean(wrong))
  health.classList.toggle('updating', Boolean(updates && !wrong))
}, new AbortController().signal)

// The digits choose a page, and / goes to the first field.
addEventListener('keydown', e => {
  if (e.ctrlKey || e.metaKey || e.altKey || e.target.closest('input, textarea, select')) return
  const field = e.key === '/' && main.querySelector('input')
  if (field) {
    field.focus()
    e.preventDefault()
  }
  document.querySelector(`header nav a:nth-child(${/^[1-5]$/.test(e.key) ? e.key : 9})`)?.click()
})

refused.addEventListener('login', login)
watchHistory(show)
// The other pages must open even after this node has gone.
show().then(() => Promise.allSettled(Object.values(pages).map(load => load())))
poll()
