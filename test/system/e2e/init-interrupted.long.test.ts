// @requires etcd
import t from 'tap'
import { onMachine, script } from './init-steps.js'

/** Runs `muster init` in a process that is killed when it has made this many requests other than polls. */
const interruptedInit = `
cat > kill.cjs <<'END'
let left = Number(process.env.REQUESTS)
require('node:diagnostics_channel').subscribe('http.client.response.finish', ({ request }) => {
  if (!request.path.includes('local-credential') && --left === 0) process.kill(process.pid, 'SIGKILL')
})
END
interrupted_init() { REQUESTS=$1 NODE_OPTIONS="--require $PWD/kill.cjs" muster init > /dev/null 2>&1; }
`

t.test('a second run of muster init completes one that was killed after any request', t =>
  onMachine(
    t,
    script(interruptedInit),
    script(`
requests=0 completed=
while [ -z "$completed" ]; do
  rm -rf data conf/10-init.json5 .config && start && curl -sf -X PUT -d blue 127.0.0.1:8500/v1/kv/color
  if interrupted_init $((++requests)); then completed=yes; fi
  # The first run may have made the agent restart, which closes its port for a moment.
  muster init > /dev/null 2> err || { grep 'no agent answers' err && muster ready -wait=60s -level=started && muster init; }
  [ "$(lookup) $(muster kv get color) $(muster acl token list | grep -c 'Bound Node')" = '10.0.0.1 blue 3' ]
  stop
done
[ $requests -gt 12 ]`),
  ),
)
