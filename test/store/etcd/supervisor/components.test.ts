import fs from 'node:fs'
import http from 'node:http'
import path from 'node:path'
import t, { type Test } from 'tap'
import {
  etcdEnvironment,
  initialArguments,
  hasSameFlags,
  raftTiming,
  baseArguments,
} from '../../../../src/store/etcd/supervisor/arguments.js'
import { explainExit } from '../../../../src/store/etcd/supervisor/logs/exit-cause.js'
import { EtcdLogParser } from '../../../../src/store/etcd/supervisor/logs/log-parser.js'
import { LogTail, openLogForWriting } from '../../../../src/store/etcd/supervisor/logs/log-tail.js'
import { lineText, parseLine } from '../../../../src/store/etcd/supervisor/logs/log-line.js'
import { PeerProxy } from '../../../../src/store/etcd/supervisor/peers/peer-proxy.js'
import { plaintextSecurity, securityOf } from '../../../../src/store/etcd/supervisor/peers/peer-security.js'
import { etcdVersion } from '../../../../src/store/etcd/supervisor/version.js'
import { parseStartupPosition } from '../../../../src/store/etcd/supervisor/startup-fallback.js'
import { systemClock } from '../../../../src/lib/async/clock.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'
import { until } from '../../../support/until.js'
import { caught, childOptions, openChild } from './support/child.js'

/** Creates a fake etcd program that prints `text`. */
function fake(t: Test, text: string): string {
  const file = path.join(temporaryDirectory(t), 'etcd')
  fs.writeFileSync(file, `#!/bin/sh\ncat <<'END'\n${text}\nEND\n`, { mode: 0o755 })
  return file
}

void t.test('the etcd version is detected, and a program that is missing, too old or not etcd is rejected', async t => {
  t.match(await etcdVersion('etcd'), /^3\.\d+\.\d+/)
  t.equal(await etcdVersion(fake(t, 'etcd Version: 3.5.9\nGit SHA: x')), '3.5.9')
  t.equal(await etcdVersion(fake(t, 'etcd Version: 4.0.0-rc.1')), '4.0.0-rc.1')
  t.match(await caught(etcdVersion(fake(t, 'etcd Version: 3.3.27'))), {
    code: 'ETCD_TOO_OLD',
    message: /3\.3\.27; 3\.4 or later/,
    hint: /etcd\.io/,
  })
  t.match(await caught(etcdVersion(fake(t, 'hello'))), { code: 'ETCD_FAILED', message: /"hello"/ })
  t.match(await caught(etcdVersion('/nowhere/etcd')), { code: 'ETCD_MISSING', hint: /store\.etcd\.program/ })
  t.match(await caught(etcdVersion('no-such-etcd')), { code: 'ETCD_MISSING', message: /"no-such-etcd"/ })
  const child = await openChild(t, { program: fake(t, 'etcd Version: 3.3.27') })
  t.match(await caught(child.process.start({ how: 'bootstrap' })), { code: 'ETCD_TOO_OLD' })
  t.equal(child.process.state, 'failed')
})

void t.test('etcd is reachable in a directory whose path is too long for a Unix socket', async t => {
  const directory = path.join(temporaryDirectory(t), 'x'.repeat(100), 'etcd')
  const child = await openChild(t, { directory })
  t.ok(child.process.endpoint.length < 108)
  await child.process.start({ how: 'bootstrap' })
  await until('etcd runs', () => child.process.state === 'running')
  t.match(await child.process.admin.status(), { leader: /./ })
})

void t.test(
  "etcd's flags are built from its options, and the check for outdated flags ignores TLS and initial cluster flags",
  async t => {
    const options = childOptions('/data/etcd', '10.0.0.1', 'n1')
    const steady = baseArguments(options, plaintextSecurity, [], '3.4.23')
    t.notOk(
      steady.some(arg => /http:.*client/.test(arg)),
      'no port for clients',
    )
    t.ok(
      hasSameFlags(
        [...baseArguments(options, plaintextSecurity, ['http://10.0.0.9:2380'], '3.4.23'), '--force-new-cluster'],
        steady,
      ),
    )
    t.notOk(
      hasSameFlags(
        baseArguments({ ...options, space: { quota: 1, headroom: 1 } }, plaintextSecurity, [], '3.4.23'),
        steady,
      ),
    )
    t.notOk(
      hasSameFlags(baseArguments({ ...options, bindAddress: '10.0.0.2' }, plaintextSecurity, [], '3.4.23'), steady),
    )
    const secured = { encrypted: true, trustedKeys: ['0a1b2c3d', '99887766'], signingKey: '0a1b2c3d' }
    const encrypted = baseArguments(options, secured, [], '3.4.23')
    for (const [version, prefix] of Object.entries({ '3.5.30': 'experimental-', '3.6.0': '', '3.7.0-rc.1': '' })) {
      const args = baseArguments(options, secured, [], version)
      t.strictSame(
        args.filter(arg => arg.includes('san-verification')),
        [`--${prefix}peer-skip-client-san-verification`],
      )
      t.equal(args.includes('--enable-grpc-gateway=false'), version !== '3.5.30')
      t.equal(args.join().includes('--experimental-'), prefix !== '', 'etcd 3.7 rejects such flags')
      t.ok(hasSameFlags(args, encrypted), `an etcd that was started as ${version} is adopted`)
    }
    t.ok(encrypted.includes('--listen-peer-urls=https://10.0.0.1:2380'))
    t.ok(
      hasSameFlags(encrypted, steady),
      'TLS flags are ignored, since members switch one at a time and not at agent startup',
    )
    t.strictSame(securityOf(encrypted), { encrypted: true, trustedKeys: secured.trustedKeys })
    t.strictSame(securityOf(steady), { encrypted: false, trustedKeys: [] })
    t.ok(
      baseArguments({ ...options, advertiseAddress: 'fd00::1' }, plaintextSecurity, [], '3.4.23').includes(
        '--initial-advertise-peer-urls=http://[fd00::1]:2380',
      ),
    )
    t.ok(
      baseArguments({ ...options, bindAddress: '::' }, plaintextSecurity, [], '3.4.23').includes(
        '--listen-peer-urls=http://0.0.0.0:2380',
      ),
      'this wildcard also works without IPv6',
    )
    t.strictSame(
      initialArguments(
        options,
        plaintextSecurity,
        {
          how: 'join',
          members: [
            { name: 'n2', peerUrl: 'http://10.0.0.2:2380' },
            { name: '', peerUrl: 'http://10.0.0.1:2380' },
            { name: '', peerUrl: 'http://10.0.0.3:2380' },
          ],
        },
        'token',
      )[0],
      '--initial-cluster=n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,unstarted-1=http://10.0.0.3:2380',
    )
    for (let multiplier = 1; multiplier <= 10; multiplier++) {
      const { heartbeat, election } = raftTiming(multiplier)
      t.ok(election >= 5 * heartbeat, 'etcd requires at least five heartbeats per election timeout')
    }
    t.ok(2 * raftTiming(5).election < 2000, 'a leader is replaced within two seconds')
  },
)

void t.test(
  "etcd's environment drops ETCD_* and proxy variables, and defaults GOMAXPROCS to half the cores",
  async t => {
    const env = etcdEnvironment(
      { PATH: '/bin', ETCD_NAME: 'x', HTTP_PROXY: 'http://web', https_proxy: 'y', NO_PROXY: '*', HOME: '/h' },
      8080,
      { architecture: 'x64', cores: 8 },
    )
    t.strictSame(env, {
      PATH: '/bin',
      HOME: '/h',
      HTTP_PROXY: 'http://127.0.0.1:8080',
      HTTPS_PROXY: 'http://127.0.0.1:8080',
      GOMAXPROCS: '4',
    })
    t.strictSame(etcdEnvironment({}, undefined, { architecture: 'arm64', cores: 1 }), {
      ETCD_UNSUPPORTED_ARCH: 'arm64',
      GOMAXPROCS: '1',
    })
    t.equal(
      etcdEnvironment({ GOMAXPROCS: '3' }, undefined, { architecture: 'x64', cores: 8 }).GOMAXPROCS,
      '3',
      'an explicit GOMAXPROCS is preserved',
    )
  },
)

void t.test("errors that etcd logs after its removal from the cluster are not errors in the agent's log", async t => {
  const directory = temporaryDirectory(t)
  const logLine = (level: string, msg: string, error?: string): string => `${JSON.stringify({ level, msg, error })}\n`
  const write = (...lines: readonly string[]): void => {
    fs.appendFileSync(path.join(directory, 'etcd.log'), lines.join(''))
  }
  const log = new RecordingLog()
  const received = new EtcdLogParser(directory, new FakeClock(), log)
  t.teardown(() => {
    received.close()
  })
  write(
    logLine('warn', 'slow disk'),
    logLine('warn', 'server error', 'the member has been permanently removed from the cluster'),
  )
  write(logLine('warn', 'peer became inactive'), logLine('panic', 'failed to find local ID in cluster members'))
  write('panic: failed to find local ID in cluster members\n')
  t.equal(received.lines.length, 5, 'the lines are retained to explain the exit')
  t.strictSame([log.messages('warn'), log.messages('error')], [['slow disk'], []])
  received.reset()
  write('panic: boom\n')
  t.equal(received.lines.length, 1)
  t.strictSame(log.messages('error'), ['panic: boom'], 'errors of the next run are logged')
})

void t.test('etcd log lines are parsed, and expected warnings are lowered to debug', async t => {
  const line = parseLine('{"level":"warn","ts":"2026-01-01","caller":"a.go:1","msg":"slow","error":"disk","took":"1s"}')
  t.strictSame(line, { level: 'warn', message: 'slow', fields: { error: 'disk', took: '1s' } })
  t.equal(lineText(line), 'slow: disk')
  t.equal(parseLine('{"level":"info","msg":"x"}').level, 'debug')
  for (const [msg, error] of [
    ['peer became inactive (message send to peer failed)', 'failed to read 1 on stream MsgApp v2 (context canceled)'],
    ['rejected stream from remote peer because it was removed'],
    ['rejected Raft message from removed member'],
    ['failed to process Raft message', 'cannot process message from removed member'],
  ])
    t.equal(parseLine(JSON.stringify({ level: 'warn', msg, error })).level, 'debug', `a server has left: ${msg}`)
  t.equal(parseLine('{"level":"warn","msg":"failed to process Raft message","error":"raft: stopped"}').level, 'warn')
  t.equal(parseLine('{"level":"fatal","msg":"x"}').level, 'error')
  t.equal(parseLine('panic: boom').level, 'error')
  t.equal(parseLine('{broken').level, 'debug')
  t.ok(
    String(parseLine(JSON.stringify({ level: 'warn', msg: 'x', request: 'y'.repeat(5000) })).fields.request).length
      < 1100,
  )
  t.strictSame(
    parseStartupPosition(
      'newRaft 6e17ecdbf0f4600 [peers: [], term: 7, commit: 4, applied: 0, lastindex: 9, lastterm: 7]',
    ),
    { member: '6e17ecdbf0f4600', term: 7, applied: 0, index: 9 },
  )
})

void t.test('the cause of an etcd exit is derived from its last log lines', async t => {
  const cases: readonly (readonly [string, string, RegExp, string, RegExp])[] = [
    [
      'a full disk',
      '{"level":"panic","msg":"failed to create WAL","error":"no space left on device"}',
      /the disk is full/,
      'crash',
      /free up space/,
    ],
    [
      'a damaged log',
      '{"level":"fatal","msg":"discovery failed","error":"walpb: crc mismatch"}',
      /damaged/,
      'damaged',
      /rejoins automatically/,
    ],
    ['a missing member ID', 'panic: cannot use none as id', /damaged/, 'damaged', /rejoins automatically/],
    [
      'a damaged database',
      '{"level":"panic","msg":"failed to open database","error":"invalid database"}',
      /damaged/,
      'damaged',
      /rejoins automatically/,
    ],
    [
      'a port in use',
      '{"level":"fatal","msg":"discovery failed","error":"listen tcp 127.0.0.1:1: bind: address already in use"}',
      /port is in use/,
      'crash',
      /ports\.server/,
    ],
    ['an unknown flag', 'flag provided but not defined: -pre-vote', /flags/, 'permanent', /3\.4/],
    ['no reason known', '{"level":"panic","msg":"tea time"}', /tea time/, 'crash', /^$/],
  ]
  for (const [name, text, reason, kind, hint] of cases) {
    const ending = explainExit([parseLine('{"level":"info","msg":"x"}'), parseLine(text)], 2, undefined)
    t.equal(ending.kind, kind, name)
    t.match(ending.reason, reason, name)
    t.match(ending.hint ?? '', hint, name)
  }
  const cut = [parseLine('{"level":"fatal","msg":"failed to repair WAL","error":"unexpected EOF"}')]
  t.equal(explainExit(cut, 1, undefined).kind, 'damaged')
  t.match(
    explainExit(cut, 1, undefined, true),
    { kind: 'crash', reason: /the disk is full/ },
    'a WAL error on a full disk is not permanent damage',
  )
  t.match(
    explainExit([], 1, undefined, true),
    { kind: 'crash', reason: /the disk is full/ },
    'a full disk is detected without a log line',
  )
  t.equal(
    explainExit([parseLine('{"level":"warn","msg":"lost TCP stream","error":"unexpected EOF"}')], 2, undefined).kind,
    'crash',
    'a warning is not treated as the cause',
  )
  t.equal(
    explainExit([parseLine('{"level":"warn","msg":"data-dir used by this member must be removed"}')], 0, undefined)
      .kind,
    'removed',
  )
})

void t.test("tailing etcd's log file delivers each line once across restarts, and truncates a large file", async t => {
  const directory = temporaryDirectory(t)
  const received: string[] = []
  const tail = (): LogTail =>
    new LogTail(directory, systemClock, line => {
      received.push(line.message)
    })
  const file = openLogForWriting(directory)
  t.teardown(() => {
    fs.closeSync(file)
  })
  const written: string[] = []
  const write = (count: number, size = 10): void => {
    for (let i = 0; i < count; i++) {
      const message = `${written.length} ${'é'.repeat(size)}`
      written.push(message)
      fs.writeSync(file, `{"level":"info","msg":"${message}"}\n`)
    }
  }
  write(3)
  const first = tail()
  first.drain()
  t.strictSame(received, written)
  fs.writeSync(file, '{"level":"info","msg":"ha')
  first.drain()
  first.close()
  fs.writeSync(file, 'lf"}\n')
  written.push('half')
  write(2)
  const second = tail()
  second.drain()
  t.strictSame(received, written, 'a line that is split across two readers')
  write(6000, 450)
  t.ok(fs.fstatSync(file).size > 4 * 2 ** 20)
  second.drain()
  second.drain()
  t.equal(fs.fstatSync(file).size, 0, 'the file is truncated')
  write(2)
  second.close()
  const third = tail()
  third.close()
  t.equal(received.length, written.length)
  t.strictSame(received, written)
})

void t.test(
  "the etcd peer proxy streams requests to a member's current address, and returns 502 if it cannot route them",
  async t => {
    const responses: http.ServerResponse[] = []
    const member = http.createServer((request, response) => {
      if (request.url === '/stream') {
        responses.push(response)
        response.write('first')
        return
      }
      request.pipe(response)
    })
    await new Promise<void>(resolve => {
      member.listen(0, '127.0.0.1', resolve)
    })
    t.teardown(() => {
      member.closeAllConnections()
      member.close()
    })
    const { port } = member.address() as { port: number }
    const proxy = await PeerProxy.open(0, new RecordingLog())
    t.teardown(() => {
      proxy.close()
    })
    proxy.setRoutes(
      new Map([
        ['10.0.0.1:2380', `127.0.0.1:${port}`],
        ['10.0.0.2:2380', '127.0.0.1:1'],
      ]),
    )
    const post = (
      url: string,
      body = '',
    ): Promise<{ readonly status: number | undefined; readonly response: http.IncomingMessage }> =>
      new Promise((resolve, reject) => {
        const request = http.request(
          { host: '127.0.0.1', port: proxy.port, path: url, method: 'POST', agent: false },
          response => {
            resolve({ status: response.statusCode, response })
          },
        )
        request.once('error', reject)
        request.end(body)
      })
    const text = async (response: http.IncomingMessage): Promise<string> => {
      let all = ''
      for await (const chunk of response) all += String(chunk)
      return all
    }
    const echoed = await post('http://10.0.0.1:2380/raft', 'message')
    t.equal(await text(echoed.response), 'message')
    const stream = await post('http://10.0.0.1:2380/stream')
    stream.response.setEncoding('utf8')
    const [chunk] = await new Promise<string[]>(resolve => {
      stream.response.once('data', (chunk: string) => {
        resolve([chunk])
      })
    })
    t.equal(chunk, 'first', 'before the stream ends')
    stream.response.destroy()
    await until('the stream is closed on the member', () => responses[0]?.destroyed)
    t.equal((await post('http://10.0.0.2:2380/raft')).status, 502)
    t.equal((await post('http://10.9.9.9:80/')).status, 502)
    t.equal((await post('/raft')).status, 502)
  },
)
