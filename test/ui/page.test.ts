import t from 'tap'
import { access } from './stories/access.js'
import { containers } from './stories/containers.js'
import { filesAndAgent } from './stories/files.js'
import { keyConflict } from './stories/keys.js'
import { manyServices } from './stories/many.js'
import { allPages } from './stories/pages.js'
import { belowPath } from './stories/proxy.js'
import { startBrowser } from './support/browser.js'

// A browser takes longer to start than any of these takes: they share one.
const browser = await startBrowser(t)

void t.test('the page follows files, services and the agent', t => filesAndAgent(t, browser))
void t.test('the page shows containers and their engine', t => containers(t, browser))
void t.test('nobody overwrites what somebody else has written', t => keyConflict(t, browser))
void t.test('the page shows what a token may see', t => access(t, browser))
void t.test('5,000 services are no burden', t => manyServices(t, browser))
void t.test('every page can be used by everybody', t => allPages(t, browser))
void t.test('the page works behind a proxy, below a path', t => belowPath(t, browser))
