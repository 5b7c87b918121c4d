import t from 'tap'
import { unreadableEntryProblems } from '../../../src/app/problems/entry-problems.js'
import { revision } from '../../../src/store/index.js'
import { callerAllowed } from '../../support/caller.js'

void t.test('undecodable entries are listed by table, with the names that the caller may read', async t => {
  const keys = ['kv/open', 'kv/private', 'session/id']
  const source = unreadableEntryProblems({ unreadableKeys: new Map(keys.map(key => [key, revision(2)])) })
  t.match(source(callerAllowed('key:read:open')), [
    { subject: 'kv', cause: /2 keys \(open, \.\.\.\) of/, remedy: /kv put/ },
    { subject: 'session', cause: /1 key of/, remedy: /snapshot restore/ },
  ])
  t.match(source(callerAllowed('acl:write')), [{ cause: /2 keys of/ }, { cause: /1 key \(id\) of/ }])
})
