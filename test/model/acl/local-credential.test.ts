import t from 'tap'
import { acceptsLocalCredential } from '../../../src/model/acl/local-credential.js'

void t.test("the local credential applies to an agent's entries and reloads, but not to its membership or log", t => {
  const accepted = ['services', 'reload', 'service/maintenance/web', 'enroll']
  const others = ['monitor', 'leave', 'stop', 'join/192.0.2.1', 'token/agent', 'members', 'force-leave/n2']
  t.strictSame(
    [...accepted, ...others].filter(path => acceptsLocalCredential(`/v1/agent/${path}`)),
    accepted,
  )
  t.end()
})
