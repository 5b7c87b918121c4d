import t from 'tap'
import { access } from './stories/access.js'
import { containers } from './stories/containers.js'
import { filesAndAgent, overriddenService } from './stories/files.js'
import { declaredData, keyConflict } from './stories/keys.js'
import { manyServices } from './stories/many.js'
import { allPages } from './stories/pages.js'
import { belowPath } from './stories/proxy.js'
import { startBrowser } from './support/browser.js'
import { fleet } from './stories/fleet.js'

// The tests share a browser, since starting it takes longer than any of them.
const browser = await startBrowser(t)

void t.test('the web UI updates as files change, a service fails and the agent restarts', t =>
  filesAndAgent(t, browser),
)
void t.test('the web UI reports a service that is overridden through the API', t => overriddenService(t, browser))
void t.test("the web UI shows other machines' problems, maintenance and the datacenter's changes", t =>
  fleet(t, browser),
)
void t.test('the web UI shows Docker services, invalid labels and a Docker outage', t => containers(t, browser))
void t.test("the web UI's KV editor reports a concurrent change to the edited key", t => keyConflict(t, browser))
void t.test('the web UI shows declared keys as read-only, and the origins of keys and queries', t =>
  declaredData(t, browser),
)
void t.test('the web UI shows only what the token may read, and can create policies and tokens', t =>
  access(t, browser),
)
void t.test('the web UI can search and navigate a list of 5,000 services by keyboard', t => manyServices(t, browser))
void t.test('every web UI page passes the accessibility checks and fits a narrow window', t => allPages(t, browser))
void t.test('the web UI loads and updates behind a proxy that adds a path prefix', t => belowPath(t, browser))
