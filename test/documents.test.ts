// @requires root ip bash coreutils curl dig etcd openssl python3
import path from 'node:path'
import t from 'tap'
import { documents, tutorials } from './support/documents.js'
import { blocksOf, runBlocks, runTutorial, tutorialBlocks } from './support/shell-document.js'

for (const tutorial of [tutorials.firstService, tutorials.acls, tutorials.secureCluster])
  t.test(`the tutorial "${tutorial[1]}" works as documented`, t => runTutorial(t, tutorial))

/**
 * What somebody has who moves over: a Consul with an agent on another machine, for which muster stands, with the data
 * that a Consul has saved.
 */
const consul = `
for address in 10 20 31; do ip address add 192.0.2.$address/32 dev lo; done
archive=${path.resolve('test/fixtures/snapshots/consul-1.10-open.snap')}
consul() {
  case "$1 $2" in
    'snapshot save') cp $archive "\${@: -1}"; echo 'Saved and verified snapshot to index 41' ;;
    *) muster "$@" ;;
  esac
  if [ "$1" = leave ]; then wait $app; fi
}
mkdir consul.d
cat > consul.d/consul.hcl <<'HCL'
bind_addr = "192.0.2.31"
client_addr = "192.0.2.31"
retry_join = ["192.0.2.10"]
connect { enabled = true }
HCL
echo '{"service": {"name": "web", "port": 80}}' > consul.d/web.json
muster agent -server -bootstrap-expect=1 -bind=192.0.2.10 -client=192.0.2.10 -data-dir=old -node=old-1 > old.log 2>&1 &
muster ready -wait=60s -http-addr=http://192.0.2.10:8500
muster snapshot restore -http-addr=http://192.0.2.10:8500 $archive
consul agent -config-dir=consul.d -data-dir=consul-data -node=app-1 > consul.log 2>&1 &
app=$!
muster ready -wait=60s -http-addr=http://192.0.2.31:8500
`

t.test('the migration from Consul and its rollback work as documented', t =>
  runTutorial(t, tutorials.migration, consul),
)

/** What the other pages speak of: an agent on the files of the example, and a file with a mistake. */
const example = `
cp -r ${path.resolve('conf.example')} example && mkdir conf
echo '{
  service: {
    name: "web3",
    prot: 8080,
  },
}' > conf/web3.json
muster agent -dev -node=my-host -config-dir=example > agent.log 2>&1 &
muster ready -wait=60s
# The HTTP check of web3 has run and passed.
timeout 30 sh -c 'until muster checks | grep "web3.*passing.*200 OK"; do sleep 0.2; done'
`

t.test('every console block outside the tutorials prints what it shows', t => {
  const inTutorials = new Set(
    Object.values(tutorials).flatMap(tutorial => tutorialBlocks(tutorial).map(({ where }) => where)),
  )
  const blocks = documents
    .flatMap(({ name }) => blocksOf(name, 'console'))
    .filter(({ where }) => !inTutorials.has(where))
  return runBlocks(t, { blocks, before: example })
})
