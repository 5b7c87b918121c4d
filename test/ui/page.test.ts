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

void t.test('the web UI updates as files change, a service fails and the agent restarts', t =>
  filesAndAgent(t, browser),
)
void t.test('the web UI shows containers, bad labels and an unreachable Docker engine', t => containers(t, browser))
void t.test('the KV editor reports a concurrent change instead of overwriting it', t => keyConflict(t, browser))
void t.test('the web UI shows only what the token may read, and can create policies and tokens', t =>
  access(t, browser),
)
void t.test('every web UI page passes the accessibility checks and fits a narrow window', t => manyServices(t, browser))
void t.test('every web UI page passes the accessibility checks and fits a narrow window', t => allPages(t, browser))
void t.test('the web UI works behind a proxy, under a path prefix', t => belowPath(t, browser))
