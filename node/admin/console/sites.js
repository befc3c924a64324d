// Links to the sites that a Worker serves.
import {h, text} from './dom.js'

/**
 * findSite returns an address that a route matches, or '' if that would need a made-up name.
 * @param {string} route as in a Worker's hosts
 * @param {URL} web the node's web port. Its host is the console's own, or else localhost.
 */
function findSite(route, web) {
  if (route === '*') { // the console's own host never reaches a Worker
    const isUsable = web.hostname === 'localhost'
    return isUsable ? `${web.protocol}//${location.hostname}${web.port && ':' + web.port}/` : ''
  }
  const [, scheme, host, path = '/'] =
    /^(?:(https?:)\/\/)?\*?([^*/.][^*/]*)(\/[^*]*)?\*?$/.exec(route) ?? []
  if (!host) return ''
  const port = web.port && (scheme ?? web.protocol) === web.protocol ? ':' + web.port : ''
  return `${scheme ?? web.protocol}//${host}${port}${path}`
}

/**
 * drawSites returns children, as h takes them.
 * @param {import('./listing.js').Worker} w
 * @param {string | undefined} web as in the listing
 */
export function drawSites(w, web) {
  const base = new URL(web || 'https://unknown.invalid')
  const getsOthers = w.hosts.length ? w.hosts.includes('*') : !w.private
  const routes = [...w.hosts.filter(host => host !== '*'), ...getsOthers ? ['*'] : []]
  return !routes.length ? 'none' : routes.map((route, i) => {
    const href = findSite(route, base), name = text(route === '*' ? 'all others' : route, '')
    return [i > 0 && ', ', href ? h('a', {href, target: '_blank', rel: 'noreferrer'}, name) : name]
  })
}
