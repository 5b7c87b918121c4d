import t from 'tap'
import { dependsOnMembers, versionConflict } from '../../../../src/store/etcd/supervisor/index.js'
import { agreedVersion } from '../../../../src/store/etcd/supervisor/version.js'

type Row = readonly [
  version: string,
  action: 'joins' | 'restarts',
  agreed: string | undefined,
  members: readonly (string | undefined)[],
  conflict?: RegExp,
]

const silent = undefined
const skips = /install etcd 3.4 on new, or first upgrade all servers to etcd 3.5,/
const needsPatch = /install etcd 3.5 on new, or first upgrade all servers to etcd 3.5.26 or later/

const rows: readonly Row[] = [
  ['3.4.9', 'joins', '3.4', ['3.4.23']],
  ['3.5.16', 'joins', '3.4', ['3.4.23', silent]],
  ['3.4.23', 'joins', '3.4', ['3.4.23', '3.5.16']],
  ['3.4.23', 'joins', '3.5', [], /cannot join the cluster, which has etcd 3.5; install etcd 3.5 on new$/],
  ['3.4.23', 'joins', undefined, ['3.5.16'], /cannot join m0, which has etcd 3.5.16; install etcd 3.5 on new$/],
  ['3.6.6', 'joins', '3.4', ['3.4.23'], skips],
  ['3.6.6', 'joins', undefined, ['3.4.23'], skips],
  ['3.6.6', 'joins', '3.4', ['3.5.26', '3.4.23'], /^new has etcd 3.6.6 and cannot join m1, which has etcd 3.4.23;/],
  ['3.6.6', 'joins', '3.5', ['3.5.25'], needsPatch],
  ['3.6.0-rc.1', 'joins', '3.5', ['3.6.6', '3.5.26', '3.5.9'], needsPatch],
  ['3.6.6', 'joins', '3.5', ['3.5.26', '3.5.100', '3.6.6']],
  ['3.6.6', 'joins', '3.5', ['3.5.26', silent], /m1, which reports no version .*if m1 is down, start or remove it$/],
  ['3.6.6', 'joins', '3.6', ['3.6.6', silent]],
  ['3.6.6', 'joins', undefined, [silent]],
  ['3.7.0', 'joins', '3.6', ['3.6.11']],
  ['3.7.0', 'joins', '3.5', ['3.5.26'], /first upgrade all servers to etcd 3.6,/],
  ['3.10.0', 'joins', '3.9', ['3.9.0']],
  ['4.0.0', 'joins', '3.6', ['3.6.6'], /cannot skip/],
  ['3.5.16', 'restarts', '3.4', [silent, silent]],
  ['3.6.6', 'restarts', '3.5', ['3.5.16', silent]],
  ['3.6.6', 'restarts', '3.4', ['3.6.6', '3.4.23'], /^new has etcd 3.6.6 and cannot run with m1, which has etcd 3.4/],
  ['3.6.6', 'restarts', '3.4', ['3.6.6', silent], skips],
  ['3.6.6', 'restarts', '3.4', ['3.6.6', '3.5.16']],
  ['3.6.6', 'restarts', '3.4', []],
  ['3.4.23', 'restarts', '3.5', ['3.5.16']],
]

void t.test('an etcd runs at most one minor version ahead, and 3.6 joins only from 3.5.26 on', async t => {
  for (const [version, action, agreed, versions, expected] of rows) {
    const title = `${version} ${action} in ${agreed} with [${versions.join()}]`
    const server = { name: 'new', version, isJoining: action === 'joins' }
    const members = versions.map((reported, at) => ({ name: `m${at}`, version: reported }))
    const conflict = versionConflict(server, { agreed, members })
    if (expected === undefined) t.equal(conflict, undefined, title)
    else t.match(`${conflict?.message}; ${conflict?.hint}`, expected, title)
    if (agreed !== undefined && !dependsOnMembers(server, agreed))
      t.equal(versionConflict(server, { agreed, members: [] })?.message, conflict?.message, `${title}: no queries`)
  }
})

void t.test('the version that etcd shows before its members agree on one counts as unknown', async t => {
  const texts = ['3.5.0', '3.0.0', 'not_decided', undefined]
  t.strictSame(texts.map(agreedVersion), ['3.5', undefined, undefined, undefined])
})
