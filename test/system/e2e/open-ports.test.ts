// @requires root ip unshare curl dig
import t from 'tap'
import { runBlocks } from '../../support/shell-document.js'

const step = (language: string, text: string) => ({ language, text, line: 0, where: text.slice(0, 40) })
const script = (text: string) => step('sh', text)
const session = (text: string) => step('console', text)

const before = `mkdir conf
ip link add lan type veth peer name other && ip link set other up && ip link set lan up
ip address add 10.41.0.1/24 dev lan`
const agent = 'muster agent -node=n1 -config-dir=conf -data-dir=data'

t.test('an agent opens an unprotected port only with consent, and then reports it', t =>
  runBlocks(t, {
    before: `${before}\necho '{ client_addr: "0.0.0.0" }' > conf/agent.json5`,
    blocks: [
      session(`$ muster validate -strict conf | grep -c '^note: .*0.0.0.0:8500'
1
$ muster validate -strict -quiet conf; echo $?
0
$ (${agent} 2>&1 || echo failed) | grep -c -e 'error insecure-port: .*0.0.0.0:8500' -e '^failed'
2
$ ${agent} -dry-run 2> /dev/null || echo failed
failed
`),
      script(`MUSTER_INSECURE=1 ${agent} > log 2>&1 &\nmuster ready -wait=60s`),
      session(`$ grep Insecure: log | xargs
Insecure: anyone who reaches 0.0.0.0:8500 can read and change data without a credential
$ (muster doctor || true) | grep -c '^warning .*insecure mode: .*0.0.0.0:8500'
1
$ dig +short @10.41.0.1 -p 8600 n1.node.consul
10.41.0.1
$ ${agent} -dry-run -insecure && muster ready -quiet && echo undisturbed
undisturbed
$ echo '{ snapshots: { directory: "s3://backups" } }' > conf/typo.json5; ${agent} -dry-run -insecure 2> err || grep -c unusable-value err
1
`),
    ],
  }),
)

t.test('only a caller on loopback may bootstrap ACLs, unless the operator has consented', t => {
  const bootstrap = (host: string) => `curl -s -o /dev/null -w '%{http_code}\\n' -X PUT ${host}:8500/v1/acl/bootstrap`
  return runBlocks(t, {
    before: `${before}
echo '{ client_addr: "0.0.0.0", acl: { enabled: true, default_policy: "deny" } }' > conf/agent.json5`,
    blocks: [
      script(`${agent} > log 2>&1 &\nmuster ready -wait=60s -level=serving`),
      session(
        `$ ${bootstrap('10.41.0.1')}\n403\n$ ${bootstrap("-H 'X-Forwarded-For: 10.41.0.9' 127.0.0.1")}\n403\n$ ${bootstrap('127.0.0.1')}\n200\n`,
      ),
      script(
        `kill $!; wait $! || true; rm -r data\n${agent} -insecure > log 2>&1 &\nmuster ready -wait=60s -level=serving`,
      ),
      session(`$ ${bootstrap('10.41.0.1')}\n200\n`),
    ],
  })
})

t.test('a join does not open an unprotected port', t =>
  runBlocks(t, {
    before,
    blocks: [
      script(`${agent} > log 2>&1 &
muster agent -node=n2 -server -bootstrap -data-dir=other -bind=127.0.0.2 -client=127.0.0.2 > other.log 2>&1 &
muster ready -wait=60s && muster ready -wait=60s -http-addr=127.0.0.2:8500`),
      session(`$ (muster join 127.0.0.2 2>&1 || true) | grep -c 'anyone who reaches 0.0.0.0:8301'
1
$ muster members | grep -c server
1
`),
    ],
  }),
)

t.test('a single server that has lost its consent names the members that no longer reach it', t => {
  const problems = `curl -s 127.0.0.1:8500/v1/agent/problems | grep -o 'members such as c' || echo none`
  return runBlocks(t, {
    before: `${before}\nip address add 10.41.0.2/24 dev lan`,
    blocks: [
      script(`${agent} -advertise=10.41.0.1 -insecure > log 2>&1 &
server=$!
muster agent -node=c -data-dir=c -insecure -bind=10.41.0.2 -serf-lan-port=9301 -client=127.0.0.2 -retry-join=10.41.0.1:8301 -retry-interval=1s > c.log 2>&1 &
muster ready -wait=60s -http-addr=127.0.0.2:8500`),
      session(`$ ${problems}\nnone\n`),
      script(`kill $server; wait $server || true\n${agent} -advertise=10.41.0.1 > log 2>&1 &\nmuster ready -wait=60s`),
      session(`$ ${problems}\nmembers such as c\n`),
    ],
  })
})

for (const acl of ['enabled = false', 'enabled = true'])
  t.test(`a client agent that denies serves no other machine while its server has ACLs with ${acl}`, t => {
    const codeOf = (request: string) => `curl -s -o /dev/null -w '%{http_code}\\n' ${request}`
    return runBlocks(t, {
      before,
      blocks: [
        script(`muster agent -server -bootstrap -node=s -data-dir=s -bind=127.0.0.2 -client=127.0.0.2 -hcl='acl { ${acl} }' > s.log 2>&1 &
${agent} -bind=127.0.0.1 -client='127.0.0.1 10.41.0.1' -retry-join=127.0.0.2 -retry-interval=1s -hcl='acl { enabled = true, default_policy = "deny" }' > log 2>&1 &
muster ready -wait=60s && muster kv put color red && muster kv get color`),
        session(`$ ${codeOf('10.41.0.1:8500/v1/kv/color')}
403
$ ${codeOf('-X DELETE 10.41.0.1:8500/v1/kv/color')}
403
$ ${codeOf(`-X PUT -d '{"Name": "web"}' 10.41.0.1:8500/v1/agent/service/register`)}
403
$ muster kv get color
red
`),
      ],
    })
  })
