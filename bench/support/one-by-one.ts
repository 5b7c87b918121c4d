// Sends sequential A and SRV queries for a name and prints the responses per second. dnsperf is unsuitable for this,
// because it waits 20 ms between sequential queries.
//   node one-by-one.js ADDRESS PORT NAME MILLISECONDS
import dgram from 'node:dgram'
import * as packet from 'dns-packet'

const [address = '', port = '', name = '', milliseconds = ''] = process.argv.slice(2)
const questions = (['A', 'SRV'] as const).map(type =>
  packet.encode({ type: 'query', id: 1, questions: [{ type, name }] }),
)
const socket = dgram.createSocket('udp4')
const begun = performance.now()
let count = 0
const ask = (): void => {
  socket.send(questions[count % 2] ?? '')
}
socket.on('message', () => {
  count++
  const passed = performance.now() - begun
  if (passed < Number(milliseconds)) {
    ask()
    return
  }
  console.log((count * 1000) / passed)
  socket.close()
})
socket.connect(Number(port), address, ask)
