// The disk, the memory and the certificates of each node.
import {ask} from './api.js'
import {date, h, note, plural, size, text} from './dom.js'
import {headings} from './listing.js'
import {redraw, repeat} from './live.js'

/**
 * @typedef {{disk_free: number, disk_total: number, disk_is_low: boolean, memory: number,
 *   memory_limit: number}} Usage
 */
/**
 * @typedef {{kind: string, name?: string, not_after?: string, expiring?: string,
 *   failed?: string}} Certificate
 */
/** @typedef {{node: string, addr: string, usage?: Usage, certificates?: Certificate[]}} Server */

/** @type {Record<string, string>} */
const kindNames = {own: 'the node', authority: "the cluster's authority", web: 'the web port',
  http: 'the HTTP port'}

/** @type {(used: number, total: number, words: string) => unknown} */
const drawShare = (used, total, words) => !total || !used ? 'not known' :
  [h('meter', {max: total, value: used, 'aria-hidden': 'true'}), ` ${words} of ${size(total)}`]

/** @param {Server[]} servers */
const drawUsage = servers => h('table', {class: 'usage'}, headings(['Node', 'Disk', 'Memory']),
  h('tbody', {}, servers.map(({node, addr, usage: u}) => h('tr', {'data-key': node},
    h('td', {}, text(addr || node)),
    h('td', {class: u?.disk_is_low ? 'bad' : null}, !u ? 'not known' :
      drawShare(u.disk_total - u.disk_free, u.disk_total, `${size(u.disk_free)} free`)),
    h('td', {}, !u ? 'not known' : drawShare(u.memory, u.memory_limit, size(u.memory)))))))

/**
 * listCertificates names a certificate that several nodes have only once. The first to expire comes
 * first.
 * @param {Server[]} servers
 */
function listCertificates(servers) {
  /** @type {Map<string, Certificate & {nodes: string[]}>} */
  const found = new Map()
  for (const {node, addr, certificates = []} of servers) {
    for (const c of certificates.filter(c => c.kind !== 'token')) {
      const key = JSON.stringify([c.kind, c.name, c.not_after, c.failed])
      found.set(key, {...c, nodes: [...found.get(key)?.nodes ?? [], addr || node]})
    }
  }
  return [...found.values()].sort((a, b) => (a.not_after ?? '').localeCompare(b.not_after ?? ''))
}

/** @param {string | undefined} at */
function expiryText(at) {
  if (!at) return 'not issued yet'
  const days = Math.floor((Date.parse(at) - Date.now()) / 86400_000)
  return `${date(at).slice(0, 10)}, ` +
    (days < 0 ? 'expired' : days ? `in ${plural(days, 'day')}` : 'within a day')
}

/** @param {Server[]} servers */
function drawCertificates(servers) {
  const certificates = listCertificates(servers)
  return certificates.length > 0 && [h('h2', {}, 'Certificates'),
    h('table', {class: 'certificates'}, headings(['For', 'Expires', 'On']),
      h('tbody', {}, certificates.map(c => h('tr', {},
        h('td', {}, c.name ? text(c.name) : kindNames[c.kind] ?? c.kind),
        h('td', {class: c.expiring || c.failed ? 'bad' : null}, expiryText(c.not_after),
          c.failed && ['; cannot be renewed: ', text(c.failed, '')]),
        h('td', {}, c.nodes.length > 1 && c.nodes.length === servers.length ? 'all nodes' :
          text(c.nodes.join(', ')))))))]
}

/** @param {AbortSignal} signal */
export function serversView(signal) {
  const trouble = note(), usage = h('div', {}), certificates = h('div', {})
  const element = h('div', {class: 'servers', hidden: true},
    h('h2', {}, 'Servers'), trouble, usage, certificates)
  repeat(5000, signal, trouble, async () => {
    /** @type {{servers: Server[]}} */
    const {servers} = await ask('servers', {}, signal)
    const addresses = servers.map(s => s.addr)
    element.hidden = false
    redraw(usage, [addresses, servers.map(s => s.usage)], () => drawUsage(servers))
    redraw(certificates, [addresses, servers.map(s => s.certificates), new Date().getHours()],
      () => drawCertificates(servers))
  })
  return element
}
