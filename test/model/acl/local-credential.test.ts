import t from 'tap'
import {
  acceptsLocalCredential,
  localConnectionName,
  localCredentialProof,
} from '../../../src/model/acl/local-credential.js'

void t.test(
  "the local credential applies to an agent's entries, reloads and joins, but not to its log or other members",
  t => {
    const accepted = ['services', 'reload', 'service/maintenance/web', 'enroll', 'join/192.0.2.1']
    const others = ['monitor', 'leave', 'stop', 'token/agent', 'members', 'force-leave/n2']
    t.strictSame(
      [...accepted, ...others].filter(path => acceptsLocalCredential(`/v1/agent/${path}`)),
      accepted,
    )
    t.end()
  },
)

void t.test('a connection is local only between loopback addresses, or between equal ones', async t => {
  const isLocal = (localAddress: string, remoteAddress: string): boolean =>
    localConnectionName({ localAddress, localPort: 1, remoteAddress, remotePort: 2 }) !== undefined
  t.strictSame([isLocal('127.0.0.1', '127.0.0.2'), isLocal('192.0.2.1', '192.0.2.1')], [true, true])
  for (const [own, peer] of [
    ['192.0.2.1', '192.0.2.2'],
    ['127.0.0.1', '192.0.2.2'],
    ['192.0.2.1', '127.0.0.1'],
  ] as const)
    t.notOk(isLocal(own, peer), `${own} ${peer}`)
  t.equal(
    localConnectionName({ remoteAddress: undefined, remotePort: undefined }),
    undefined,
    'a closed socket has no addresses',
  )
})

void t.test('the proof of the local credential depends on the credential, the nonce and the connection', async t => {
  const proofs = [
    localCredentialProof('a', 'b', 'c'),
    localCredentialProof('x', 'b', 'c'),
    localCredentialProof('a', 'x', 'c'),
    localCredentialProof('a', 'b', 'x'),
  ]
  t.equal(new Set(proofs).size, proofs.length)
})
