// @requires root ip bash coreutils curl npm
import path from 'node:path'
import t from 'tap'
import { tutorials } from '../support/documents.js'
import { blocksOf, runBlocks, tutorialBlocks } from '../support/shell-document.js'

/** A copy, because packing the client rebuilds it, and other tests pack it too. npm gets undici without a registry. */
const clone = `
mkdir -p muster/client muster/tools
cp -r ${path.resolve('client')}/{src,package.json,tsconfig.json} muster/client
cp ${path.resolve('tools/build-client.mjs')} muster/tools
cp ${path.resolve('tsconfig.json')} muster
ln -s ${path.resolve('node_modules')} muster
npm() {
  [ "$1" != install ] || { mkdir -p node_modules && cp -r ${path.resolve('node_modules/undici')} node_modules; }
  command npm "$@"
}
export npm_config_offline=true npm_config_audit=false npm_config_update_notifier=false`

/** The repository's own packages stand in for those of the registry. */
const toTypeScript = `
for file in *.js; do mv "$file" "\${file%.js}.ts"; done
npm() { ln -s ${path.resolve('node_modules/@types')} node_modules; }
npx() { shift; node ${path.resolve('node_modules/typescript-7/bin/tsc')} "$@"; }`

t.test('the Node.js tutorial prints the output shown, and its programs are valid TypeScript', t => {
  const [page] = tutorials.nodeServices
  const script = (text: string) => ({ language: 'sh', text, line: 0, where: 'TypeScript' })
  const compile = blocksOf(page, 'sh').slice(-1)
  const blocks = [...tutorialBlocks(tutorials.nodeServices), script(toTypeScript), ...compile, script('node --test page.test.js')]
  return runBlocks(t, { blocks, before: clone })
})
