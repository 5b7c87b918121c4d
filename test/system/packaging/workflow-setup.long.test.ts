// @requires coreutils
import t from 'tap'
import { createRunner, runJob } from './github-runner.js'
import { addImages } from './runner-images.js'

for (const [workflow, job, program] of [
  ['ci.yml', 'extended', 'chromium'],
  ['long.yml', 'long', 'kube-apiserver'],
] as const)
  t.test(`the workflow ${workflow} installs what its tests need on a clean machine`, async t => {
    const runner = await createRunner(t, {})
    addImages(t, runner)
    t.match(await runJob(runner, workflow, job), new RegExp(`^the tests have .*${program}`, 'm'))
  })
