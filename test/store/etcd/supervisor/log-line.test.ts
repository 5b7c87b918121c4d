import t from 'tap'
import { parseLine } from '../../../../src/store/etcd/supervisor/logs/log-line.js'

const serving = 'setting up serving from embedded etcd failed.'
const closed = 'use of closed network connection'

void t.test('what etcd logs during a normal start or stop is lowered to debug, but real failures are not', async t => {
  for (const [level, msg, error, expected] of [
    ['error', serving, 'mux: server closed', 'debug'],
    ['error', serving, 'http: Server closed', 'debug'],
    ['error', serving, `accept unix client:0: ${closed}`, 'debug'],
    ['error', serving, `accept tcp 10.0.0.1:8300: ${closed}`, 'debug'],
    ['error', serving, 'accept tcp 10.0.0.1:8300: too many open files', 'error'],
    ['warn', 'stopping insecure grpc server due to error', `accept unix client:0: ${closed}`, 'debug'],
    ['warn', 'stopped insecure grpc server due to error', `accept unix client:0: ${closed}`, 'debug'],
    ['warn', 'Failed to detect schema version', 'missing term information', 'debug'],
    ['error', 'failed to update storage version', 'cannot detect the version: missing term information', 'debug'],
    ['error', 'failed to update storage version', 'cannot create migration plan', 'error'],
    ['warn', 'rejected connection', 'EOF', 'debug'],
    ['warn', 'rejected connection on peer endpoint', 'EOF', 'debug'],
    ['warn', 'rejected connection on peer endpoint', `set tcp 10.0.0.1:8300: ${closed}`, 'debug'],
    ['warn', 'rejected connection on peer endpoint', 'tls: bad certificate', 'warn'],
  ])
    t.equal(parseLine(JSON.stringify({ level, msg, error })).level, expected, `${msg}: ${error}`)
})
