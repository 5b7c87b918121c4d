import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import {
  readMembers,
  withPreviousUrls,
  writeMembers,
} from '../../../../../src/store/etcd/supervisor/data/member-file.js'
import { temporaryDirectory } from '../../../../support/temporary-directory.js'

const url = (last: number): string => `http://10.0.0.${last}:8300`
const own = { name: 'a', peerUrl: url(1) }

void t.test('the last four previous peer URLs of each etcd member are retained', t => {
  const first = withPreviousUrls(
    [],
    [
      { name: 'a', peerUrls: [url(1)] },
      { name: 'b', peerUrls: [url(2)] },
    ],
    own,
  )
  t.strictSame(
    first,
    [
      { name: 'a', peerUrls: [url(1)] },
      { name: 'b', peerUrls: [url(2)] },
    ],
    'a member that never moved has no previous URLs',
  )
  const moved = withPreviousUrls(
    first,
    [
      { name: 'a', peerUrls: [url(1)] },
      { name: 'b', peerUrls: [url(3)] },
    ],
    own,
  )
  t.strictSame(moved[1], { name: 'b', peerUrls: [url(3)], previousUrls: [url(2)] })
  t.strictSame(
    withPreviousUrls(moved, [{ name: 'b', peerUrls: [url(2)] }], own),
    [{ name: 'b', peerUrls: [url(2)], previousUrls: [url(3)] }],
    'an outdated member list swaps the current and the previous URL',
  )
  t.strictSame(
    withPreviousUrls(first, [{ name: 'a', peerUrls: [url(1)] }], { name: 'a', peerUrl: url(9) }),
    [{ name: 'a', peerUrls: [url(1)], previousUrls: [url(9)] }],
    "the local member's new URL is recorded before the cluster lists it",
  )
  const often = Array.from({ length: 9 }, (_, i) => url(10 + i)).reduce(
    (known, at) => withPreviousUrls(known, [{ name: 'b', peerUrls: [at] }], own),
    first,
  )
  t.strictSame(often[0]?.previousUrls, [14, 15, 16, 17].map(url), 'only the last four')
  t.end()
})

void t.test('the persisted etcd member list round-trips, and an invalid file reads as an empty list', t => {
  const directory = temporaryDirectory(t)
  const members = [
    { name: 'a', peerUrls: [url(1)] },
    { name: 'b', peerUrls: [url(2)], previousUrls: [url(3)] },
  ]
  t.strictSame(readMembers(directory), [])
  writeMembers(directory, members)
  t.strictSame(readMembers(directory), members)
  for (const text of ['{', '{}', '[1, {"name": "x"}, {"name": "x", "peerUrls": [1]}]']) {
    fs.writeFileSync(path.join(directory, 'members.json'), text)
    t.strictSame(readMembers(directory), [], text)
  }
  t.end()
})
