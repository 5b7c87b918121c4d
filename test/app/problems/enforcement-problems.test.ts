import t from 'tap'
import { enforcementProblems } from '../../../src/app/problems/enforcement-problems.js'
import type { Member } from '../../../src/cluster/index.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { callerAllowed } from '../../support/caller.js'

const member = (name: string, acls: string, status: Member['status'] = 'alive', role = 'consul'): Member => ({
  name,
  id: name,
  address: '192.0.2.1',
  port: 8301,
  status,
  tags: { role, acls },
})

const subjects = (hasAcls: boolean, members: readonly Member[], caller = unrestrictedCaller) =>
  enforcementProblems(() => members, { name: 's1', hasAcls })(caller).map(({ subject }) => subject)

void t.test('a server without ACLs is a problem only if another server has them', t => {
  t.strictSame(subjects(true, [member('s2', '0'), member('s3', '1')]), ['s2'])
  t.strictSame(subjects(true, [member('s2', '0')], callerAllowed()), ['a server'])
  t.strictSame(subjects(false, [member('s1', '1'), member('s2', '1', 'failed')]), ['s1'])
  t.strictSame(subjects(false, [member('s1', '1'), member('s2', '0'), member('s3', '1', 'left')]), [])
  t.strictSame(subjects(true, [member('s2', '0', 'failed'), member('web', '0', 'alive', 'node')]), [])
  t.end()
})
