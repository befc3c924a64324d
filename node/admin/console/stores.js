// The table of a Worker's stores.
import {h, objectLink, text} from './dom.js'

/** @typedef {{kind: string, name: string, target: string, class: string, key: string}} Store */

/** @type {Record<string, string>} */
const kinds = {d1_databases: 'D1 database', kv_namespaces: 'KV namespace', r2_buckets: 'R2 bucket',
  queues: 'Queue producer', consumers: 'Queue consumer', crons: 'Cron trigger'}

/**
 * Returns the address of the page in store.js, or false if the class has none.
 * @param {string} cls
 * @param {string} key
 */
export const linkToContents = (cls, key) => /^Ringfence(KV|R2|Queue)$/.test(cls) &&
  `#/store/${cls}/${encodeURIComponent(key)}`

/** @param {Store[]} stores */
export const drawStores = stores => stores.length > 0 && [
  h('table', {class: 'stores'},
    h('thead', {}, h('tr', {}, ['Store', 'Kind', 'Binding'].map(n => h('th', {scope: 'col'}, n)))),
    h('tbody', {}, stores.map(s => h('tr', {},
      h('td', {}, h('a', {href: linkToContents(s.class, s.key) || objectLink(s.class, s.key)},
        text(s.target))),
      h('td', {}, kinds[s.kind] ?? s.kind), h('td', {}, text(s.name)))))),
  stores.some(s => s.class === 'RingfenceQueue') && h('p', {},
    h('a', {id: 'queues', href: '#/queues'}, 'All queues, including dead-letter queues')),
]
