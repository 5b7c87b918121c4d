// Relays the cluster ports from one address to another, like a long cable. DELAY_FILE has the round-trip time in ms.
//   node link-program.js FROM TO DELAY_FILE
import fs from 'node:fs'
import net from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'

const [from = '', to = '', delayFile = ''] = process.argv.slice(2)

function relay(source: net.Socket, target: net.Socket): void {
  // The queue preserves the order of the bytes when the delay shrinks.
  let queue: Promise<unknown> = Promise.resolve()
  const later = (action: () => void): void => {
    const due = delay(Number(fs.readFileSync(delayFile, 'utf8')) / 2)
    queue = Promise.all([queue, due]).then(action)
  }
  source.on('data', bytes => {
    later(() => target.write(bytes))
  })
  source.on('close', () => {
    later(() => target.destroy())
  })
  source.on('error', () => undefined)
}

for (const port of [8300, 8301, 8302]) {
  const server = net.createServer({ noDelay: true }, near => {
    const far = net.connect({ port, host: to, noDelay: true })
    relay(near, far)
    relay(far, near)
  })
  server.listen(port, from)
}
