import t from 'tap'
import { testRealEngine } from './real-engine.js'

// The test creates containers, so it never falls back to the standard socket.
const host = process.env.DOCKER_HOST ?? ''
const skip = host === '' && 'set DOCKER_HOST to an engine on which the test may run containers'

void t.test('DNS records track the containers of the Docker engine at DOCKER_HOST', { skip }, async t => {
  await testRealEngine(t, host)
})
