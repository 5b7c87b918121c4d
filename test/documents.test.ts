// @requires root ip bash coreutils curl dig etcd openssl
import path from 'node:path'
import t from 'tap'
import { documents } from './support/documents.js'
import { blocksOf, runBlocks, runDocument } from './support/shell-document.js'

/** Pages that are stories: each command counts on those before it. */
const stories = ['docs/start.md', 'docs/access-control.md', 'docs/secure-cluster.md']

for (const document of stories)
  t.test(`every command of ${document} does what the page says`, t => runDocument(t, document))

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

t.test('every step of docs/migrate-from-consul.md, and the way back, does what the page says', t =>
  runDocument(t, 'docs/migrate-from-consul.md', consul),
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
`

t.test('what all other pages show on a console is what it shows', t => {
  const elsewhere = [...stories, 'docs/migrate-from-consul.md', 'docs/clusters.md']
  const others = documents.map(({ name }) => name).filter(name => !elsewhere.includes(name))
  return runBlocks(t, { blocks: others.flatMap(name => blocksOf(name, 'console')), before: example })
})
