// @requires etcd git
import t from 'tap'
import { onMachine, script, session } from './init-steps.js'

const isSecured = session(`$ cat code; lookup; curl -s 127.0.0.1:8500/v1/kv/color
0
10.0.0.1
Permission denied
$ muster acl token list | grep -c 'Bound Node: *n1'
3`)

const isRejected = (message: string, files = 'web.json5') =>
  session(`$ cat code; head -1 err; ls -A conf | xargs
1
Error: ${message}
${files}`)

t.test('a repeated run changes no secret, also after a restart', t =>
  onMachine(
    t,
    script('start && init && cp conf/10-init.json5 first && init && stop && start && init'),
    script('cmp first conf/10-init.json5 && muster validate conf'),
    isSecured,
    session(`$ head -1 out; cat err
This agent already is a server at 10.0.0.1, with encryption and ACLs that deny by default.
$ curl -s -o /dev/null -w '%{http_code}' 127.0.0.1:8500/ui/
200
$ muster info | grep -m1 -o 'encrypted = true'
encrypted = true`),
    script('init -bind=10.0.0.2'),
    isRejected("the agent's configuration already sets bind_addr to 10.0.0.1", '10-init.json5 web.json5'),
    script(`sed -i 's/"deny"/"allow"/' conf/10-init.json5 && stop && start && init`),
    isRejected(
      '"muster init" has set up this agent, but its acl.default_policy is now "allow"',
      '10-init.json5 web.json5',
    ),
  ),
)

t.test('it completes a set-up whose file exists, whether or not the agent has restarted since', t =>
  onMachine(
    t,
    script('start && init && stop && mv conf/10-init.json5 first && rm -r data'),
    script('start && cp first conf/10-init.json5 && init && cmp first conf/10-init.json5'),
    isSecured,
    script('stop && rm -r data && start && init'),
    isSecured,
  ),
)

t.test('it hides its secrets from git, survives a second network, and does not bring back a replaced token', t =>
  onMachine(
    t,
    script('git init -q && start && init'),
    script('[ "$(cat code)" = 0 ] && git add -A && git ls-files > staged && grep -qx conf/.gitignore staged'),
    script('[ "$(grep -c -e 10-init -e keyring -e last-good staged)" = 0 ]'),
    script('stop && ip address add 172.17.0.1/16 dev eth0 && start'),
    isSecured,
    script('muster acl agent-tokens && init'),
    isSecured,
    session(`$ muster acl token read -self -token "$(sed -n 's/^ *dns: "\\(.*\\)",/\\1/p' conf/10-init.json5)" 2>&1 | head -1
...(ACL not found)`),
  ),
)

t.test('it creates its tokens although a snapshot has older ones for the node', t =>
  onMachine(
    t,
    script('start && init && muster snapshot save snap && stop && rm -r data conf/10-init.json5'),
    script('start && muster snapshot restore snap && init'),
    session('$ cat code; lookup\n0\n10.0.0.1'),
  ),
)

t.test('it takes the address from -bind on a machine with several, and the agent then starts there', t =>
  onMachine(
    t,
    script('ip address add 172.17.0.1/16 dev eth0 && start && init'),
    isRejected('this machine has several private addresses: 10.0.0.1, 172.17.0.1'),
    script('init -bind=10.0.0.7'),
    isRejected('the agent cannot listen on 10.0.0.7:8301'),
    script('init -bind=server1'),
    session('$ head -1 err\n...-bind: "server1" is not an IP address'),
    script('init -bind=10.0.0.1'),
    isSecured,
  ),
)

t.test("it retains the operator's address, UI and snapshot settings, and warns about what needs a token", t =>
  onMachine(
    t,
    script(`
echo '{ bind_addr: "127.0.0.1", ui_config: { enabled: false }, store: { etcd: { program: "/no/etcd" } } }' > conf/0.json5
echo '{ snapshots: { directory: "" } }' > conf/1.json5
echo '{ service: { name: "job", check: { ttl: "1m" } }, watches: [{ type: "nodes", args: ["true"] }] }' > conf/job.json5
start && muster services register -name=api && init`),
    session(`$ cat code; grep -cE 'bind_addr|ui_config|snapshots:' conf/10-init.json5; grep ^Back out; grep ^Warning err
0
0
Back up that file, and the data with "muster snapshot save".
Warning: only agents on this machine can join 127.0.0.1
Warning: client agents can join this server, but a second server cannot join it: ...
Warning: these services were registered through the API. ...: api
Warning: these TTL checks will fail unless their updates have a token: service:job
Warning: these templates and watches now need a token to read anything: conf/job.json5:1
$ dig +short @127.0.0.1 -p 8600 api.service.consul
127.0.0.1`),
  ),
)

t.test('it changes nothing while the configuration is in the way, or for a request from another machine', t =>
  onMachine(
    t,
    script(`start -insecure -client='127.0.0.1 10.0.0.1'`),
    ...(
      [
        ['{ acl: { default_policy: "allow" } }', 'the setting "acl.default_policy" at conf/z.json5:1 conflicts ...'],
        ['{ acl: { enabled: false } }', 'the setting "acl.enabled" at conf/z.json5:1 conflicts ...'],
        ['{ acl: { tokens: { dns: "mine" } } }', 'the setting "acl.tokens.dns" at conf/z.json5:1 conflicts ...'],
        ['{ retry_join: ["10.0.0.2"] }', 'the setting "retry_join" at conf/z.json5:1 conflicts ...'],
        ['{ datacenter: "other" }', 'the agent has not applied the changes to datacenter...'],
        ['{ node_nmae: "a" }', "the agent's configuration has errors: ..."],
      ] as const
    ).flatMap(([content, message]) => [
      script(`echo '${content}' > conf/z.json5 && init`),
      isRejected(message, 'web.json5 z.json5'),
    ]),
    script(`rm conf/z.json5 && echo '{ log_level: "warn" }' | tee mine > conf/10-init.json5 && init`),
    isRejected('conf/10-init.json5 exists, but lacks settings that "muster init" writes', '10-init.json5 web.json5'),
    script('cmp mine conf/10-init.json5 && rm conf/10-init.json5 && ln -s /no/file conf/10-init.json5 && init'),
    session('$ cat code; readlink conf/10-init.json5\n1\n/no/file'),
    script('ip address add 192.0.2.1/24 dev eth0'),
    session(`$ curl -s --interface 192.0.2.1 10.0.0.1:8500/v1/agent/init
the request comes from 192.0.2.1, not from the machine of the agent`),
  ),
)

t.test('it rejects an agent that cannot be the first server', t =>
  onMachine(
    t,
    script('init'),
    isRejected('no agent answers at 127.0.0.1:8500'),
    script('muster agent -dev -config-dir=conf > log 2>&1 & agent=$!; muster ready -wait=60s && init; stop'),
    isRejected('this agent runs with -dev, so it persists nothing'),
    script('muster agent -data-dir=data > log 2>&1 & agent=$!; muster ready -wait=60s && init; stop; rm -r data'),
    isRejected('this agent has no configuration directory to write the settings to'),
    script('start -insecure -retry-join=10.0.0.2 && init; stop; rm -r data'),
    isRejected('this agent is a client agent'),
    script('start -encrypt="$(muster keygen)" && init; stop; rm -r data'),
    isRejected('this agent already has an encryption key, which "muster init" did not set up'),
    script(`start -hcl='acl { enabled = true }' && init; muster acl bootstrap; stop`),
    isRejected('this agent already has ACLs, which "muster init" did not set up'),
    script('start && init; stop; rm -r data'),
    isRejected('this agent has tokens from an earlier set-up, which would override the new ones'),
    script(`start -insecure -server -bind=10.0.0.1
muster agent -node=n2 -data-dir=n2 -bind=127.0.0.2 -client=127.0.0.2 -retry-join=10.0.0.1 > n2.log 2>&1 &
muster ready -http-addr=127.0.0.2:8500 -wait=60s && init`),
    isRejected('this agent is already a server of a cluster, with n2'),
  ),
)

t.test('it works through a Unix socket, on an agent that reads every file as JSON', t =>
  onMachine(
    t,
    script(`export MUSTER_HTTP_ADDR=unix://$PWD/socket
echo "{ addresses: { http: '127.0.0.1 $MUSTER_HTTP_ADDR' } }" > conf/http
start -config-format=json && init`),
    isSecured,
  ),
)

t.test('the management token goes only to that agent, and only without another token', t =>
  onMachine(
    t,
    script(`start && init && muster kv put color blue && mkdir other && cp data/node-id other/
muster agent -node=n2 -data-dir=other -bind=127.0.0.2 -client=127.0.0.2 -hcl='acl { enabled = true }' > n2.log 2>&1 &
muster ready -http-addr=127.0.0.2:8500 -wait=60s`),
    // That agent allows everything without a token, and would reject an unknown one.
    session(`$ muster kv put -http-addr=127.0.0.2:8500 color red
Success! Data written to: color
$ muster kv get -token=anonymous color 2>&1 | head -1
...(Permission denied)
$ HOME=/nonexistent muster kv get color 2>&1 | head -1
...(Permission denied)
$ echo 00000000-0000-4000-8000-000000000009 | tee .config/muster/tokens/* > /dev/null; muster kv get color
...(ACL not found)
  ...(the token is from .../.config/muster/tokens/....token)
$ muster reload
...reload...`),
    script(`stop && rm -r data conf/10-init.json5 && start -hcl='acl { enabled = true }'`),
    session('$ muster kv put color green\nSuccess! Data written to: color'),
  ),
)

t.test('an agent that lacks the management token of the file does not receive it', t =>
  onMachine(
    t,
    script(`start && init && stop && rm -r data .config
echo '{ acl: { tokens: { initial_management: "00000000-0000-4000-8000-000000000009" } } }' > conf/z.json5
start && init`),
    isRejected('the agent does not use the management token in ...', '10-init.json5 web.json5 z.json5'),
  ),
)

t.test('the server stays secured without its file, and the printed command restores the file', t =>
  onMachine(
    t,
    script('start && init && mv conf/10-init.json5 first && stop && start && muster ready -wait=60s'),
    isSecured,
    script('init'),
    isRejected('conf/10-init.json5 is missing, so the agent retains its settings for ...'),
    script(`eval "$(grep -o 'cp -p [^"]*' err)" && cmp first conf/10-init.json5 && muster reload`),
    session(`$ stat -c %a conf/10-init.json5 data/config/setup/*; muster reload 2>&1 | grep -c missing
600
600
0`),
  ),
)
