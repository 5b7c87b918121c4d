import t from 'tap'
import { joinAddresses } from '../../src/cluster/join.js'
import { errorMessage } from '../../src/lib/errors.js'

void t.test('a join token or an auto-join entry in place of an address is neither resolved nor quoted', async t => {
  for (const address of ['muster1_client_hunter2', 'provider=aws secret_access_key=hunter2']) {
    const seen: string[] = []
    const options = {
      port: 8301,
      handshake: () => Promise.resolve(),
      resolve: (host: string) => Promise.reject(new Error(`cannot resolve ${host}`)),
      onResult: (reported: string) => seen.push(reported),
    }
    const error = await joinAddresses([address], options).catch(errorMessage)
    t.match(error, /^Failed to join/)
    t.notMatch(JSON.stringify([error, seen]), /hunter2/)
  }
})
