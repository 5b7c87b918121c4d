// @requires root ip bash coreutils curl dig etcd haproxy openssl pgrep python3
import path from 'node:path'
import t from 'tap'
import { consulToMigrate } from '../support/consul-to-migrate.js'
import { tutorials } from '../support/documents.js'
import { runTutorial } from '../support/shell-document.js'

t.test("the cluster tutorial's commands succeed and print the output shown", t => runTutorial(t, tutorials.cluster))
t.test("the load balancer tutorial's commands succeed and print the output shown", t =>
  runTutorial(t, tutorials.loadBalancer),
)

for (const name of ['declaredData', 'keys', 'election', 'queries'] as const)
  t.test(`the commands of the tutorial "${tutorials[name][1]}" print the output shown`, t =>
    runTutorial(t, tutorials[name]),
  )

/** A `consul` command that runs muster, except that `snapshot save` copies a snapshot of Consul 1.10. */
const consul = `
consul() {
  case "$1 $2" in
    'snapshot save')
      cp ${path.resolve('test/fixtures/snapshots/consul-1.10-acl.snap')} "\${@: -1}"
      echo 'Saved and verified snapshot to index 41' ;;
    *) muster "$@" ;;
  esac && if [ "$1" = leave ]; then wait $app; fi
}
${consulToMigrate}`

t.test('the documented commands to migrate from Consul and to roll back print the output shown', t =>
  runTutorial(t, tutorials.migration, consul),
)
