// @requires root ip bash coreutils curl dig etcd
import t from 'tap'
import { tutorials } from '../../support/documents.js'
import { runBlocks, tutorialBlocks } from '../../support/shell-document.js'

const root = '10000000-0000-4000-8000-000000000001'
const settings = {
  acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root, dns: root } },
  encrypt: Buffer.alloc(32, 7).toString('base64'),
  retry_join: ['127.0.0.11', '127.0.0.12', '127.0.0.13'],
  retry_interval: '1s',
}

/**
 * `muster agent` starts three servers on the tutorial's files, and a client agent at the default address. Commands
 * about the files go to the servers, and all others to the client agent.
 */
const before = `
echo '${JSON.stringify(settings)}' > "$HOME/secure.json"
export CONSUL_HTTP_TOKEN=${root}
curl() { command curl -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" "$@"; }
muster() {
  local n secure=-config-file=$HOME/secure.json
  case $1 in
    agent)
      for n in 1 2 3; do
        command muster "$@" $secure -server -bootstrap-expect=3 -node=s$n -data-dir="$HOME/s$n" \\
          -bind=127.0.0.1$n -client=127.0.0.1$n &
      done
      command muster agent $secure -server=false -node=c1 -data-dir="$HOME/c1" -bind=127.0.0.14 -client=127.0.0.1 ;;
    reload)
      for n in 1 2; do CONSUL_HTTP_ADDR=127.0.0.1$n:8500 command muster "$@" > /dev/null; done
      CONSUL_HTTP_ADDR=127.0.0.13:8500 command muster "$@" ;;
    plan) CONSUL_HTTP_ADDR=127.0.0.11:8500 command muster "$@" ;;
    *) command muster "$@" ;;
  esac
}
leader() { curl -s 127.0.0.1:8500/v1/status/leader | grep -o '127[0-9.]*' || true; }
change_leader() {
  local previous=$(leader) now deadline=$((SECONDS + 60))
  until now=$(leader); [ -n "$now" ] && [ "$now" != "$previous" ] || [ $SECONDS -gt $deadline ]; do
    muster operator raft transfer-leader || true
    sleep 0.5
  done
  [ -n "$previous" ] && [ "$now" != "$previous" ]
}
`

t.test('the tutorial of declared data works on a secured cluster, with a leader change after each block', t => {
  const blocks = tutorialBlocks(tutorials.declaredData)
  const start = blocks.findIndex(({ text }) => text.includes('muster agent'))
  const changeAfter = ({ where, line }: (typeof blocks)[number]) => ({
    language: 'sh',
    text: 'change_leader',
    line,
    where: `the leader change after ${where}`,
  })
  return runBlocks(t, {
    before,
    blocks: blocks.flatMap((block, i) => (i < start || i === blocks.length - 1 ? block : [block, changeAfter(block)])),
  })
})
