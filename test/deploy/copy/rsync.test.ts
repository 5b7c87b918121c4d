// @requires posix
import fs from 'node:fs'
import t from 'tap'
import { never, Site } from './support.js'

const source = { common: { 'a.json': 'new' }, hosts: { web: { REVISION: '', bin: { run: 'run' } } } }

for (const access of [{ user: 'root' }, { user: '' }, { user: 'ops', sudo: true }]) {
  const start = (...args: ConstructorParameters<typeof Site>): Site => {
    const site = new Site(...args)
    site.env.AS = 'with-umask'
    site.program('with-umask', 'umask 077; exec "$@"')
    site.program('sudo', '[[ $1 == -n && $2 == rsync ]] && shift && touch "$ROOT/sudo" && exec "$@"')
    return site
  }

  void t.test(`${JSON.stringify(access)}: fills an empty target, first with REVISION alone`, async t => {
    const site = start(t, source, {})
    site.chmod({ 'target': 0o750, 'source': 0o700, 'source/common/a.json': 0o600, 'source/hosts/web/bin/run': 0o700 })
    t.equal(await site.copy('revision', access), undefined)
    t.strictSame(site.files('target'), { 'hosts/web/REVISION': '644 ' })
    t.equal(await site.copy('files', access), undefined)
    t.strictSame(site.files('target'), {
      'common/a.json': '644 new',
      'hosts/web/REVISION': '644 ',
      'hosts/web/bin/run': '755 run',
    })
    t.equal(site.mode('target'), '750')
    for (const name of ['common', 'hosts', 'hosts/web', 'hosts/web/bin']) t.equal(site.mode(`target/${name}`), '755')
    t.equal(fs.existsSync(site.at('sudo')), access.sudo === true)
  })

  void t.test(`${JSON.stringify(access)}: repairs what was changed by hand, and spares other hosts`, async t => {
    const same = { gains: 'x', loses: 'x', hidden: 'x', closed: { a: 'x' } }
    const site = start(
      t,
      {
        common: { ...same, 'edited': 'new', 'file': 'x', 'directory': { a: 'x' }, 'link': { a: 'x' }, '-e $(x)': 'x' },
        hosts: { web: { REVISION: '' } },
      },
      {
        common: { ...same, edited: 'old', file: { a: { b: '' } }, directory: '', extra: { a: '' } },
        hosts: { web: { REVISION: { a: '' }, extra: '' }, other: { a: 'other' } },
      },
    )
    fs.symlinkSync('../hosts/other', site.at('target/common/link'))
    for (const side of ['source', 'target']) fs.utimesSync(site.at(`${side}/common/edited`), 1, 1)
    site.chmod({ 'source/common/gains': 0o755, 'target/common/loses': 0o755 })
    site.chmod({ 'target/common/hidden': 0, 'target/common/closed': 0o700, 'target/hosts': 0o700 })
    t.equal(await site.deploy(access), undefined)
    t.strictSame(site.files('target'), { ...site.files('source'), 'hosts/other/a': '644 other' })
    t.strictSame([site.mode('target/common/closed'), site.mode('target/hosts')], ['755', '755'])
  })

  void t.test(`${JSON.stringify(access)}: names a missing target, and does not create it`, async t => {
    const site = start(t, source, {})
    fs.rmdirSync(site.at('target'))
    t.match(await site.copy('revision', access), { cause: 'other', reason: /does not exist/, hint: /-target/ })
    t.notOk(fs.existsSync(site.at('target')))
  })
}

void t.test('delays updates and deletions with options that rsync 2.6.9 has', async t => {
  const site = new Site(t, source, {})
  await site.copy('files')
  t.match(site.read('arguments'), /^--delete-after$/m)
  t.match(site.read('arguments'), /^--delay-updates$/m)
})

void t.test('a copy and a restart use RSYNC_RSH with its arguments, relative to the working directory', async t => {
  const site = new Site(t, source, {})
  fs.renameSync(site.at('bin/ssh'), site.at('my ssh'))
  site.env.RSYNC_RSH = `'./my ssh'  -o "A=b ""c"""`
  site.program('sudo', 'echo "$*" > "$ROOT/sudo"')
  const login = '-o\nA=b "c"\n-l\nops\nweb\n'
  t.equal(await site.deploy({ user: 'ops' }), undefined)
  t.ok(site.read('arguments').startsWith(login))
  t.equal(await site.machines({ user: 'ops', sudo: true }).restart('web', '', never), undefined)
  t.ok(site.read('arguments').startsWith(login))
  t.equal(site.read('sudo'), '-n systemctl restart muster\n')
})

void t.test('ssh cannot prompt, and an empty user is left to it', async t => {
  const site = new Site(t, source, {})
  site.program('systemctl', 'echo "$SSH_ASKPASS_REQUIRE" > "$ROOT/askpass"')
  t.equal(await site.machines({ user: '' }).restart('web', '', never), undefined)
  t.equal(site.read('arguments'), '-o\nBatchMode=yes\n-o\nConnectTimeout=30\nweb\nsystemctl restart muster\n')
  t.equal(site.read('askpass'), 'never\n')
})

void t.test('names a missing rsync on the machine', async t => {
  const site = new Site(t, source, {})
  fs.symlinkSync('/bin/sh', site.at('bin/sh'))
  site.env.AS = `env PATH=${site.at('bin')}`
  t.match(await site.copy('revision'), { cause: 'other', hint: /install rsync/ })
})

void t.test('only a machine that cannot be reached is unreachable', async t => {
  const site = new Site(t, source, {})
  const closed = '\nConnection closed by UNKNOWN port 65535'
  for (const [message, expected] of [
    ['ssh: connect to host web port 22: Connection refused', { cause: 'unreachable' }],
    ['ssh: Could not resolve hostname web: Name or service not known', { cause: 'unreachable' }],
    [`ops@jump: Permission denied (publickey).${closed}`, { cause: 'permission', hint: /key.*-user/ }],
    [`Host key verification failed.${closed}`, { cause: 'other', hint: /known_hosts/ }],
    ['sudo: a password is required', { cause: 'permission', hint: /NOPASSWD/ }],
    ['sh: 1: exec: sudo: not found', { cause: 'other', hint: /install sudo/ }],
    ['rsync: [sender] read error: Connection reset by peer (104)', { cause: 'other' }],
    ['config: line 1: Bad configuration option: x', { cause: 'other', reason: /exit status/ }],
  ] as const) {
    site.program('ssh', `echo '${message}' >&2; exit 255`)
    t.match(await site.copy('revision', { sudo: true }), { ...expected, output: message }, message)
    t.match(await site.machines({ sudo: true }).restart('web', '', never), expected, message)
  }
})

void t.test('a name that is not plain never reaches ssh', async t => {
  const site = new Site(t, source, {})
  for (const [host, access] of [
    ['-v', {}],
    ['web', { user: 'a b' }],
    ['web', { target: '/a b' }],
  ] as const) {
    const machines = site.machines(access)
    t.match(await machines.copy(host, site.at('source'), 'files', never), { cause: 'other', output: /^$/ })
    t.match(await machines.restart(host, '', never), { cause: 'other', output: /^$/ })
  }
  t.notOk(fs.existsSync(site.at('arguments')))
})
