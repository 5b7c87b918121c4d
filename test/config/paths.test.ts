// @requires coreutils
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { validatePaths } from '../../src/config/index.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { findings, openConf, states } from './support.js'
import { loadAtOnce } from './at-once.js'

const web = (port: number): string => JSON.stringify({ service: { name: 'web', port } })

t.test('only regular config files directly inside a directory are read', t => {
  const folder = temporaryDirectory(t, {
    'a.json': '{}',
    'B.JSON': '{}',
    'c.json5': '{}',
    'd.hcl': 'log_level = "WARN"',
    '.hidden.json': '{',
    'e.json~': '{',
    '#f.json#': '{',
    '.g.json.swp': '{',
    'h.json.bak': '{',
    'sub.json': { 'inside.json': '{' },
  })
  fs.symlinkSync('a.json', path.join(folder, 'link.json'))
  fs.symlinkSync('sub.json', path.join(folder, 'folder-link.json'))
  const { files, diagnostics } = validatePaths([folder])
  t.strictSame(
    files.map(file => path.basename(file)),
    ['B.JSON', 'a.json', 'c.json5', 'd.hcl', 'link.json'],
  )
  const messages = diagnostics.map(({ severity, message }) => `${severity} ${message.slice(folder.length + 1)}`).sort()
  t.strictSame(messages, [
    'warning .hidden.json is not read: it is hidden',
    'warning folder-link.json is not read: it is a symbolic link to a folder',
    'warning sub.json is not read: it is a folder',
  ])
  t.end()
})

t.test('the files of a config directory are read in byte order of their names', t => {
  const names = ['a.json', 'Z.json', 'ä.json', '10.json', '9.json', '\u{1f600}.json', '\ufb01.json']
  const folder = temporaryDirectory(t, Object.fromEntries(names.map(name => [name, '{}'])))
  const expected = [...names].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
  t.strictSame(
    validatePaths([folder]).files.map(file => path.basename(file)),
    expected,
  )
  t.end()
})

t.test('a named pipe in a config directory is reported without blocking the load', t => {
  const folder = temporaryDirectory(t, { 'a.json': '{}' })
  execFileSync('mkfifo', [path.join(folder, 'x.json')])
  fs.symlinkSync(path.join(folder, 'nowhere.json'), path.join(folder, 'y.json'))
  const { files, diagnostics } = validatePaths([folder])
  t.strictSame(
    files.map(file => path.basename(file)),
    ['a.json', 'y.json'],
  )
  t.match(
    diagnostics.map(({ severity, message }) => `${severity} ${message}`),
    [
      /^warning .*x\.json is not read: it is a pipe/,
      /^error .*y\.json is a symbolic link to .*nowhere\.json, which is not there/,
    ],
  )
  t.match(validatePaths([path.join(folder, 'x.json')]).diagnostics, [
    { severity: 'error', code: 'not-a-file', message: /is a pipe/ },
  ])
  t.end()
})

t.test('config files and directories are read in the given order, each file once', t => {
  const folder = temporaryDirectory(t, { 'conf': { 'a.json': web(1) }, 'b.json': '{"service": {"name": "b"}}' })
  const conf = path.join(folder, 'conf')
  const a = path.join(folder, 'conf', 'a.json')
  const b = path.join(folder, 'b.json')
  t.strictSame(validatePaths([b, conf, a]).files, [b, a])
  t.strictSame(validatePaths([a, b, `${conf}/`]).files, [a, b])
  t.strictSame(validatePaths([a, b, a]).diagnostics, [], 'not a duplicate of itself')
  t.end()
})

t.test('a missing config path is an error, and so is an unknown extension unless a format is forced', t => {
  const folder = temporaryDirectory(t, { 'a.conf': 'service { name = "x" }', 'b.json': '{}' })
  const codes = (...options: Parameters<typeof validatePaths>): string[] =>
    validatePaths(...options).diagnostics.map(({ code }) => code)
  t.strictSame(codes([path.join(folder, 'a.conf')]), ['unknown-format'])
  t.strictSame(validatePaths([path.join(folder, 'a.conf')], { format: 'hcl' }).services, 1)
  t.strictSame(codes([folder], { format: 'json' }), ['syntax'], 'a forced format reads every file')
  t.strictSame(codes([path.join(folder, 'nowhere')]), ['missing'])
  t.end()
})

t.test('a config in a Kubernetes volume is reloaded when its ..data link is swapped', t => {
  const conf = openConf(t, {})
  const version = (name: string, port: number): void => {
    fs.mkdirSync(conf.path(name))
    fs.writeFileSync(path.join(conf.path(name), 'web.json'), web(port))
    fs.symlinkSync(name, conf.path('..data_tmp'))
    fs.renameSync(conf.path('..data_tmp'), conf.path('..data'))
  }
  version('..v1', 1)
  fs.symlinkSync('..data/web.json', conf.path('web.json'))
  t.equal(conf.load().declared.services.get('web')?.definition.port, 1)
  t.strictSame(
    conf.source.directories,
    [conf.folder, fs.realpathSync(conf.path('..v1'))],
    'the link targets are watched too',
  )
  version('..v2', 2)
  const load = conf.onEvent(['..data'])
  t.equal(load.declared.services.get('web')?.definition.port, 2)
  t.strictSame(states(load), ['web.json applied'])
  t.end()
})

t.test('a config file named on the command line is watched, and its services stay if it disappears', t => {
  const conf = openConf(t, { 'web.json': web(1) })
  const file = conf.path('web.json')
  const source = conf.restart({ paths: [file] })
  t.equal(source.start().declared.services.get('web')?.definition.port, 1)
  t.strictSame(source.directories, [])
  fs.rmSync(file)
  const gone = loadAtOnce(source, { cause: 'file-event', changed: new Set([file]), now: 0 })
  t.equal(gone.declared.services.get('web')?.definition.port, 1, 'the service of the missing file stays')
  t.strictSame(findings(gone), ['web.json:1:1 error missing'])
  fs.writeFileSync(file, web(2))
  t.equal(
    loadAtOnce(source, { cause: 'file-event', changed: new Set([file]), now: 0 }).declared.services.get('web')
      ?.definition.port,
    2,
  )
  t.end()
})
