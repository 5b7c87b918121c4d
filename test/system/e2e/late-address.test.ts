// @requires root ip unshare curl dig
import t from 'tap'
import { runBlocks } from '../../support/shell-document.js'

const step = (language: string, text: string) => ({ language, text, line: 0, where: text.slice(0, 40) })
const script = (text: string) => step('sh', text)
const session = (text: string) => step('console', text)
const codes = `curl -s 127.0.0.1:8500/v1/agent/problems | tr -d ' ' | grep -o '"Code":"[a-z-]*"' | sort -u | xargs`

t.test('the agent listens on a configured IP address that the host gets only after startup', t =>
  runBlocks(t, {
    before: `
printf '#!/bin/sh\\n' > .programs/systemd-notify && chmod +x .programs/systemd-notify && mkdir conf
echo '{addresses: {dns: "127.0.0.1 172.17.0.1", http: "127.0.0.1 {{ GetInterfaceIP \\"docker0\\" }}"}}' > conf/a.json`,
    blocks: [
      // It fails at once without a service manager, and when none of its addresses exists.
      session(`$ muster agent -dev -config-dir=conf 2>&1 | grep -c '==> DNS cannot listen on 172.17.0.1'
1
$ NOTIFY_SOCKET=/none muster agent -dev -client=172.17.0.1 2>&1 | grep -c '==> DNS cannot listen on 172.17.0.1'
1
`),
      script('NOTIFY_SOCKET=/none muster agent -dev -config-dir=conf > log 2>&1 &\nmuster ready -wait=60s'),
      session(`$ ${codes}\nCode:config-warning Code:not-listening\n`),
      script('ip link add docker0 type bridge && ip address add 172.17.0.1/16 dev docker0 && ip link set docker0 up'),
      session(`$ dig +short @172.17.0.1 -p 8600 consul.service.consul
172.17.0.1
$ curl -s 172.17.0.1:8500/v1/catalog/datacenters | xargs
[ dc1 ]
$ muster reload > /dev/null; echo none $(${codes})
none
`),
    ],
  }),
)

t.test('a single server that opens DNS advertises the first address that its machine gets', t =>
  runBlocks(t, {
    before: '',
    blocks: [
      script(`muster agent -node=n1 -data-dir=data -hcl='addresses { dns = "0.0.0.0" }' > log 2>&1 &
muster ready -wait=60s
ip link add lan type veth peer name other && ip link set other up && ip link set lan up
ip address add 10.41.0.1/24 dev lan
until dig +short @10.41.0.1 -p 8600 n1.node.consul | grep 10.41.0.1; do sleep 0.2; done
muster ready -wait=60s`),
      session(`$ echo none $(${codes})\nnone\n`),
    ],
  }),
)
