import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { findStoredData } from '../../../src/app/startup/stored-data.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const other = {
  id: '00000000-0000-4000-8000-000000000002',
  name: 's2',
  datacenter: 'dc1',
  address: '10.0.0.2',
  wanAddress: '10.0.0.2',
  ports: { raft: 8300, lan: 8301, wan: 8302 },
  build: '0.8.0',
  server: true,
}
const record = (fields: object) => ({
  'servers.json': JSON.stringify({ version: 1, founding: {}, known: [], ...fields }),
})
const started = { 'node-id': other.id, 'format.json': '{}', 'changes': {} }
const store = { store: { 'data.mdb': 'x' } }
const voter = { ...started, 'cluster-id': other.id, ...record({ cluster: 'c', known: [other] }) }

const cases = [
  ['a new directory', {}, 'none'],
  ['a node ID from the operator', { 'node-id': other.id }, 'none'],
  ['a machine that has just enrolled', { 'format.json': '{}', 'enrollment.json': '{}' }, 'none'],
  ['a server that waits for its first cluster', { ...started, ...record({ known: [other] }) }, 'none'],
  ['a single server', { ...started, ...store }, 'here'],
  ['a single server without its store', started, 'lost'],
  ['a single server with an emptied store', { ...started, store: {} }, 'lost'],
  ['a single server without a store and a change log', { 'format.json': '{}' }, 'lost'],
  ['nothing but the cluster ID', { 'cluster-id': other.id }, 'lost'],
  ['a voter', { ...voter, etcd: { data: { member: { wal: { '0.wal': '' } } } } }, 'here'],
  ['a voter without etcd', voter, 'in-cluster'],
  [
    'a voter with only the store from before it joined',
    { ...voter, ...store, 'change-log-start': '17\n' },
    'in-cluster',
  ],
  [
    'a former voter that has run on its store since',
    { ...voter, ...store, 'change-log-start': 'single-server\n' },
    'here',
  ],
  ['the only voter without etcd', { ...voter, ...record({ cluster: 'c' }) }, 'lost'],
  ['a voter without etcd whose record is unreadable', { ...voter, 'servers.json': '{' }, 'lost'],
  ['a server that has left', { ...started, ...store, ...record({ left: true, removed: true }) }, 'in-cluster'],
  ['a server that has left under 0.8.0', { ...started, ...record({ left: true, previousCluster: 'c' }) }, 'in-cluster'],
  ['a voter without etcd that may start empty', { ...voter, 'start-empty': '' }, 'none'],
  [
    'a voter that may start empty, with the store from before it joined',
    { ...voter, ...store, 'change-log-start': '17\n', 'start-empty': '' },
    'none',
  ],
  ['a single server with both its store and the consent', { ...store, 'start-empty': '' }, 'here'],
] as const

void t.test('the data directory shows whether a server has had data, and where that data is', async t => {
  for (const [name, files, expected] of cases)
    t.equal(findStoredData(temporaryDirectory(t, files), false), expected, name)
  t.equal(findStoredData(temporaryDirectory(t, started), true), 'none', 'a client agent that becomes a server')

  const unreadable = temporaryDirectory(t, started)
  fs.symlinkSync('store', path.join(unreadable, 'store'))
  t.equal(findStoredData(unreadable, false), 'here', 'a store that cannot be read is not lost')
})
