import t from 'tap'
import { bootDockerGuest } from './guest.js'
import { testRealEngine } from './real-engine.js'

void t.test("DNS records track the containers of Debian's Docker in a virtual machine", async t => {
  const { host, restartEngine } = await bootDockerGuest(t)
  await testRealEngine(t, host, restartEngine)
})
