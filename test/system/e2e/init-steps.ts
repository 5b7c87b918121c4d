// @requires root ip unshare curl dig
import type { Test } from 'tap'
import { runBlocks, type LocatedBlock } from '../../support/shell-document.js'

const step = (language: string, text: string): LocatedBlock => ({ language, text, line: 0, where: text.slice(0, 40) })
export const script = (text: string): LocatedBlock => step('sh', text)
export const session = (text: string): LocatedBlock => step('console', `${text}\n`)

/** A machine with one private address and one service. `start` runs its agent, and `init` records what that prints. */
const machine = `
ip link add eth0 type veth peer name peer0 && ip address add 10.0.0.1/24 dev eth0
ip link set eth0 up && ip link set peer0 up
mkdir conf && echo '{ service: { name: "web", port: 80 } }' > conf/web.json5
start() {
  muster agent -config-dir=conf -data-dir=data -node=n1 "$@" >> log 2>&1 &
  agent=$!
  muster ready -wait=60s -level=started > /dev/null
}
stop() { kill $agent; wait $agent || true; }
init() { muster init "$@" > out 2> err && echo 0 > code || echo $? > code; }
lookup() { dig +short @127.0.0.1 -p 8600 web.service.consul; }
`

export const onMachine = (t: Test, ...blocks: readonly LocatedBlock[]): Promise<void> =>
  runBlocks(t, { before: machine, blocks })
