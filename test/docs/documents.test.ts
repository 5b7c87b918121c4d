// @requires root ip bash coreutils curl dig etcd openssl python3
import path from 'node:path'
import t from 'tap'
import { documents, recipesPage, tutorials } from '../support/documents.js'
import { blocksOf, runBlocks, runTutorial, tutorialBlocks } from '../support/shell-document.js'

for (const name of ['firstService', 'acls'] as const)
  t.test(`the commands of the tutorial "${tutorials[name][1]}" print the output shown`, t =>
    runTutorial(t, tutorials[name]),
  )

t.test('an agent on free ports starts next to an agent on the default ports', t =>
  runTutorial(t, tutorials.testAgent, 'mkdir conf'),
)

/** Stands in for git, which makes a clone, and for npm, which installs and builds muster in it. */
const clone = `git() { mkdir "$3"; }; npm() { ln -sf ${path.resolve('bin')} ${path.resolve('dist')} .; }`

t.test("the README's first screen prints the output shown", t => runTutorial(t, tutorials.quickStart, clone))

/** The setup that the other pages assume: an agent that runs on conf.example, and a config file with an error. */
const example = `
cp -r ${path.resolve('conf.example')} example && mkdir conf
echo '{
  service: {
    name: "web3",
    prot: 8080,
  },
}' > conf/web3.json
muster agent -dev -node=my-host -config-dir=example > agent.log 2>&1 &
muster ready -wait=60s
# The HTTP check of web3 has run and passed.
timeout 30 sh -c 'until muster checks | grep "web3.*passing.*200 OK"; do sleep 0.2; done'
`

t.test('every console example in the docs outside the tutorials prints the output shown', t => {
  const inTutorials = new Set(
    Object.values(tutorials).flatMap(tutorial => tutorialBlocks(tutorial).map(({ where }) => where)),
  )
  const blocks = documents
    .filter(({ name }) => name !== recipesPage)
    .flatMap(({ name }) => blocksOf(name, 'console'))
    // The production tests, and those of the fleet status, cover the blocks that name their machines.
    .filter(({ text }) => !text.startsWith('# On '))
    .filter(({ where }) => !inTutorials.has(where))
  return runBlocks(t, { blocks, before: example })
})
