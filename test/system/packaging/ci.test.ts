// @requires curl tar gzip coreutils
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { defaultLoadersSync } from 'cosmiconfig'
import t, { type Test } from 'tap'
import { writeFiles } from '../../declared/datacenter.js'
import { withoutNodeOptions, program } from '../../support/agent-process.js'
import { run, type RunResult } from '../../support/run.js'
import { fencedBlocks } from '../../support/shell-document.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

interface Action {
  readonly inputs: Readonly<Record<string, { readonly required?: boolean }>>
  readonly outputs: Readonly<Record<string, { readonly value: string }>>
  readonly runs: { readonly steps: readonly Step[] }
}

interface Step {
  readonly id: string
  readonly shell: string
  readonly env: Readonly<Record<string, string>>
  readonly run: string
}

interface Hook {
  readonly id: string
  readonly entry: string
  readonly files: string
  readonly exclude: string
}

const yaml = (name: string, text = fs.readFileSync(name, 'utf8')): unknown => defaultLoadersSync['.yaml'](name, text)

const action = yaml('action.yml') as Action
const { version } = JSON.parse(fs.readFileSync('package.json', 'utf8')) as { version: string }
const { writeTarball } = (await import(pathToFileURL(path.resolve('tools/package/archives.mjs')).href)) as {
  writeTarball: (folder: string, options: { name: string; epoch: number; target: string }) => string
}

/** A user's config folder, and a copy of the repository into which releases are downloaded. */
interface Workspace {
  readonly folder: string
  readonly copy: string
  /** A local URL in place of GitHub's. */
  readonly server: string
  readonly release: string
}

/** Creates a workspace whose release has the layout of `npm run package`, and runs this build. */
function createWorkspace(t: Test, platform = `linux-${process.arch}`): Workspace {
  const folder = temporaryDirectory(t)
  const copy = temporaryDirectory(t)
  const server = temporaryDirectory(t)
  for (const file of ['package.json', 'packaging/ci/muster.sh']) fs.cpSync(file, path.join(copy, file))
  const release = path.join(server, `owner/muster/releases/download/v${version}`)
  fs.mkdirSync(release, { recursive: true })
  const tree = temporaryDirectory(t)
  fs.mkdirSync(path.join(tree, 'bin'))
  fs.writeFileSync(path.join(tree, 'bin/muster'), `#!/bin/sh\nexec ${process.execPath} ${program} "$@"\n`, {
    mode: 0o755,
  })
  const tarball = writeTarball(tree, { name: `muster-${version}-${platform}`, epoch: 0, target: release })
  const sum = createHash('sha256').update(fs.readFileSync(tarball)).digest('hex')
  fs.writeFileSync(
    path.join(release, 'SHA256SUMS'),
    `${'0'.repeat(64)}  another.deb\n${sum}  ${path.basename(tarball)}\n`,
  )
  fs.mkdirSync(path.join(folder, 'conf'))
  fs.writeFileSync(path.join(folder, 'conf/good.json'), '{"service": {"name": "web", "port": 80}}')
  fs.writeFileSync(path.join(folder, 'bad one.json'), '{"service": {"name": "web", "prot": 80}}')
  return { folder, copy, server: `file://${server}`, release }
}

/** Runs the action as GitHub's runner does, and resolves with its result and report path. */
async function runAction(
  { folder, copy, server }: Workspace,
  inputs: Readonly<Record<string, string>>,
): Promise<RunResult & { readonly report: string }> {
  for (const name of Object.keys(inputs)) if (!(name in action.inputs)) throw new Error(`the action has no ${name}`)
  const values: Record<string, string> = {
    'github.server_url': server,
    'github.action_repository || github.repository': 'owner/muster',
    ...Object.fromEntries(Object.keys(action.inputs).map(name => [`inputs.${name}`, inputs[name] ?? ''])),
  }
  const filled = (text: string): string =>
    text.replaceAll(/\$\{\{ (.*?) \}\}/g, (_, expression: string) => {
      const value = values[expression]
      if (value === undefined) throw new Error(`${expression} is not known`)
      return value
    })
  const [step, ...more] = action.runs.steps
  if (step?.shell !== 'bash' || more.length > 0) throw new Error('the action is one step for bash')
  const output = path.join(copy, 'output')
  fs.writeFileSync(output, '')
  const outcome = await run(
    ...withoutNodeOptions('bash', ['--noprofile', '--norc', '-eo', 'pipefail', '-c', step.run]),
    {
      cwd: folder,
      env: {
        GITHUB_ACTION_PATH: copy,
        GITHUB_OUTPUT: output,
        RUNNER_TEMP: copy,
        ...Object.fromEntries(Object.entries(step.env).map(([name, text]) => [name, filled(text)])),
      },
    },
  )
  for (const line of fs.readFileSync(output, 'utf8').split('\n').filter(Boolean)) {
    const at = line.indexOf('=')
    values[`steps.${step.id}.outputs.${line.slice(0, at)}`] = line.slice(at + 1)
  }
  values[`steps.${step.id}.outputs.report`] ??= ''
  return { ...outcome, report: filled(action.outputs.report?.value ?? '') }
}

t.test('the GitHub action annotates config errors, and writes a report if a format is given', async t => {
  const workspace = createWorkspace(t)
  t.matchStrict(await runAction(workspace, { paths: 'conf' }), { code: 0, out: /^muster v.*\n/, err: '', report: '' })

  const bad = await runAction(workspace, { paths: 'conf\nbad one.json\n', format: 'sarif' })
  t.equal(bad.code, 1)
  t.match(bad.out, /^::error file=bad one\.json,line=1,col=29,title=unknown-key::/m)
  const { runs } = JSON.parse(fs.readFileSync(bad.report, 'utf8')) as { runs: [{ results: { ruleId: string }[] }] }
  t.strictSame(
    runs[0].results.map(({ ruleId }) => ruleId),
    ['unknown-key'],
  )

  t.match(await runAction(workspace, { paths: '' }), { code: 1, err: /at least one/ })
  t.match(await runAction(workspace, { paths: 'conf', format: 'pdf' }), { code: 1, err: /"pdf" is not known/ })
  t.match(await runAction(workspace, { paths: 'conf', version: 'v9.9.9' }), {
    code: 1,
    err: /is there a release 9\.9\.9\?/,
  })
})

t.test('the GitHub action validates the directories of several machines, and can fail on warnings', async t => {
  const workspace = createWorkspace(t)
  const web = { service: { name: 'web' } }
  writeFiles(workspace.folder, {
    'hosts/a/web.json': web,
    'hosts/b c/web.json': web,
    'hosts/a/dc.json': { datacenter: 'a' },
    'common/dc.json': { datacenter: 'eu' },
  })
  const hosts = { paths: 'hosts/*', each: 'true' }
  t.match(await runAction(workspace, { ...hosts, strict: 'true' }), { code: 0 })
  t.match(await runAction(workspace, { ...hosts, shared: 'common\n', strict: 'true' }), { code: 1, out: /^::warning/m })
  t.match(await runAction(workspace, { paths: 'host/*' }), { code: 1, out: /^::error.*host\/\*/m })
})

t.test('the GitHub action does not run a download whose checksum is wrong or missing', async t => {
  const workspace = createWorkspace(t)
  const sums = path.join(workspace.release, 'SHA256SUMS')
  const text = fs.readFileSync(sums, 'utf8')
  const [another = ''] = text.split('\n')
  for (const wrong of [text.replace(/^\w+(?= {2}muster)/m, '1'.repeat(64)), another]) {
    fs.writeFileSync(sums, wrong)
    const { code, out } = await runAction(workspace, { paths: 'conf' })
    t.strictSame([code, out], [1, ''])
    t.strictSame(fs.readdirSync(path.join(workspace.copy, 'release')), [], 'the download is deleted')
  }
})

t.test("muster's pre-commit hook validates the config files passed to it", async t => {
  const { folder, copy, server } = createWorkspace(t)
  const [hook, ...more] = yaml('.pre-commit-hooks.yaml') as readonly Hook[]
  if (hook === undefined || more.length > 0) throw new Error('there is one hook')
  const files = new RegExp(hook.files)
  for (const name of ['conf/a.json', 'a.json5', 'a.hcl']) t.match(name, files)
  t.notMatch('conf/README.md', files)
  const excluded = new RegExp(hook.exclude)
  t.strictSame([excluded.test('muster.schema.json'), excluded.test('conf/a.json')], [true, false])

  // As pre-commit clones it.
  await run('git', ['init', '--quiet', copy])
  await run('git', ['-C', copy, 'remote', 'add', 'origin', `${server}/owner/muster.git`])
  const [entry = '', ...args] = hook.entry.split(' ')
  const commit = (...names: string[]): Promise<RunResult> =>
    run(...withoutNodeOptions(path.join(copy, entry), [...args, ...names]), {
      cwd: folder,
      env: { GIT_DIR: '/nowhere' },
    })
  t.matchStrict(await commit('conf/good.json'), { code: 0, err: '' })
  t.match(await commit('conf/good.json', 'bad one.json'), { code: 1, err: /bad one\.json:1:29 error unknown-key/ })
})

t.test('the script of the hook downloads over HTTPS if the origin uses SSH', async t => {
  const { folder, copy } = createWorkspace(t)
  fs.writeFileSync(path.join(copy, 'curl'), '#!/bin/sh\nexit 1\n', { mode: 0o755 })
  const env = { PATH: `${copy}:${process.env.PATH ?? ''}` }
  await run('git', ['init', '--quiet', copy])
  for (const [origin, host] of [
    ['git@git.example:owner/muster.git', 'git.example'],
    ['org-1@git.example:owner/muster.git', 'git.example'],
    ['ssh://git.example/owner/muster', 'git.example'],
    ['ssh://git@git.example/owner/muster.git', 'git.example'],
    ['ssh://deploy@git.example:2222/owner/muster.git/', 'git.example'],
    ['ssh://git@[2001:db8::1]:2222/owner/muster.git', '[2001:db8::1]'],
    ['https://git.example:8443/owner/muster.git', 'git.example:8443'],
  ] as const) {
    await run('git', ['-C', copy, 'config', 'remote.origin.url', origin])
    const { err } = await run(path.join(copy, 'packaging/ci/muster.sh'), ['version'], { cwd: folder, env })
    t.equal(err.split('/releases/')[0], `https://${host}/owner/muster`, origin)
  }
})

t.test('the script of the hook downloads the release for macOS', async t => {
  const { folder, copy, server } = createWorkspace(t, 'darwin-arm64')
  fs.writeFileSync(path.join(copy, 'uname'), '#!/bin/sh\n[ "$1" = -s ] && echo Darwin || echo arm64\n', { mode: 0o755 })
  const env = { PATH: `${copy}:${process.env.PATH ?? ''}`, MUSTER_REPOSITORY: `${server}/owner/muster` }
  const script = path.join(copy, 'packaging/ci/muster.sh')
  t.match(await run(...withoutNodeOptions(script, ['validate', 'conf']), { cwd: folder, env }), {
    code: 0,
    out: /valid/,
  })
})

t.test('the CI examples in docs/validate.md use existing action inputs and hook IDs', async t => {
  const page = fs.readFileSync('docs/validate.md', 'utf8')
  const examples = fencedBlocks(page, 'yaml').map(({ text }) => JSON.stringify(yaml('example', text)))
  t.equal(examples.length, 4)
  const given = examples.flatMap(text =>
    [...text.matchAll(/"uses":"OWNER\/muster@.*?"with":(\{.*?\})/g)].map(([, inputs = '']) => inputs),
  )
  t.equal(given.length, 2)
  for (const inputs of given)
    for (const name of Object.keys(JSON.parse(inputs) as object)) t.ok(name in action.inputs, name)
  const [hook] = yaml('.pre-commit-hooks.yaml') as readonly Hook[]
  // Otherwise pre-commit skips a commit that only deletes a file, and passes values as config files.
  t.match(examples[3], `{"id":"${hook?.id}","args":["conf"],"pass_filenames":false,"always_run":true}`)
})

t.test('the workflow in docs/deploy-from-git.md validates and plans a pull request', async t => {
  const { folder, copy, server } = createWorkspace(t)
  const [example] = fencedBlocks(fs.readFileSync('docs/deploy-from-git.md', 'utf8'), 'yaml')
  const { jobs } = yaml('example', example?.text) as { jobs: { plan: { steps: readonly Partial<Step>[] } } }
  fs.symlinkSync(copy, path.join(folder, 'muster'))
  const templates = [{ source: '/etc/muster-deploy/common/templates/a', destination: '/a' }]
  for (const side of ['old', 'new'])
    writeFiles(path.join(folder, side), {
      'deploy.json5': '{ roles: { web: ["web-*"] } }',
      'common/a.json': { templates },
      'common/templates/a': 'text',
      'roles/web/web.json': { service: { name: side } },
    })
  const runStep = () =>
    run(...withoutNodeOptions('bash', ['-e', '-c', jobs.plan.steps.at(-1)?.run ?? '']), {
      cwd: folder,
      env: { MUSTER_REPOSITORY: `${server}/owner/muster` },
    })
  t.match(await runStep(), { code: 0, out: /Service old loses all its instances/ })
  writeFiles(folder, { 'new/hosts/n1/b.jsn': {} })
  t.match(await runStep(), { code: 1, err: /b\.jsn/ })
})

t.test('the workflow in docs/validate.md summarizes the plan of a pull request, and fails only on errors', async t => {
  const { folder, copy, server } = createWorkspace(t)
  const [example] = fencedBlocks(fs.readFileSync('docs/validate.md', 'utf8'), 'yaml')
  const { jobs } = yaml('example', example?.text) as { jobs: { conf: { steps: readonly Partial<Step>[] } } }
  fs.symlinkSync(copy, path.join(folder, 'muster'))
  fs.mkdirSync(path.join(folder, 'new'))
  fs.renameSync(path.join(folder, 'conf'), path.join(folder, 'new/conf'))
  const summary = path.join(folder, 'summary')
  const runStep = () =>
    run(...withoutNodeOptions('bash', ['-e', '-c', jobs.conf.steps.at(-1)?.run ?? '']), {
      cwd: folder,
      env: { MUSTER_REPOSITORY: `${server}/owner/muster`, GITHUB_STEP_SUMMARY: summary },
    })
  t.match(await runStep(), { code: 0 })
  t.match(fs.readFileSync(summary, 'utf8'), '    + service web  new/conf/good.json:1\n')
  fs.renameSync(path.join(folder, 'bad one.json'), path.join(folder, 'new/conf/good.json'))
  t.match(await runStep(), { code: 1, err: /unknown-key/ })
})
