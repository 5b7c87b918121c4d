// @requires own-network
import t from 'tap'
import { checkSteps, parseSteps } from './check-steps.js'

/** The steps of each error that the search has found. Errors that depend on timing also have a unit test. */
const cases = {
  'a new server joins with the files that declare keys': 'add-server m6 server4 files-first',
  'a restore does not end the maintenance of a node': 'maint m4 node enable; restore',
  'moving a service to another file ends its override':
    'add-service m4 web web a.json; deregister m4 web; move-service m4 web b.json5',
  'a server can be replaced right after its shutdown': 'reinstall m2 Server2',
  'a machine can join again right after its removal': 'remove m5; rejoin m5',
  'a clone joins right after its start, and reports no unused catalog': 'clone m5 m6 web-2; remove m5',
  'a running server follows a change of its address': 'readdress m2 running; readdress m3 running',
  'the status of a TTL check survives a crash': 'register m4 web web &; kill m4',
  'a service that is renamed to a denied name leaves DNS': 'add-service m5 web web a.json; edit-service m5 web db',
  'a renamed invalid file retains its services and their overrides':
    'add-service m4 web web a.json; break-file m4 a.json misspelled; deregister m4 web; '
    + 'rename-file m4 a.json b.json5; redeploy m4; restart m4',
  'a key rotation leaves no problem': 'rotate-key',
  'a removed server stays out while the others restart':
    'remove m3; restart-all servers power-cut; restart-all servers power-cut',
  'a removed server stays out when its replacement has its name': 'remove m1; add-server m7 server1 files-first',
  'a client agent that starts reads nothing from a removed server':
    'remove m3; add-service m4 web web a.json; restart m5; restart-all agents restart',
  'a rebuilt server does not give its temporary address to another datacenter':
    'add-datacenter; add-service m4 web web a.json; snapshot; edit-service m4 web web; maint-remote enable; '
    + 'lose-all-servers same-address',
  'a clone at the address of a removed server does not replace its original':
    'add-server m6 server4 files-first; remove m3; discard m3; clone-server m2 m3 server3',
  'a machine that returns does not revive a registration that its agent drops':
    'add-service m4 Web web a.json; register m4 Web Web; power-off m4 power-cut; power-on m4',
  'a restore gives no lock to two holders': 'start-lock m4 m5; restore',
}

for (const [title, steps] of Object.entries(cases)) void t.test(title, t => checkSteps(t, parseSteps(steps)))
