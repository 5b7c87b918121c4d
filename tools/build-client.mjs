#!/usr/bin/env node
// Builds client/dist. Node.js loads the ES modules for both `import` and `require`, so a process has one AgentError
// class. The CommonJS copy is for Jest, and its types are for TypeScript's `module: node16`.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import { fileURLToPath } from 'node:url'

process.chdir(fileURLToPath(new URL('../client', import.meta.url)))

const compile = ['../node_modules/typescript-7/bin/tsc', '--project', 'tsconfig.json']
const commonJs = ['--module', 'commonjs', '--moduleResolution', 'bundler', '--verbatimModuleSyntax', 'false']

fs.rmSync('dist', { recursive: true, force: true })
for (const options of [[], [...commonJs, '--noCheck', '--outDir', 'dist/cjs']])
  execFileSync(process.execPath, [...compile, ...options], { stdio: 'inherit' })
fs.writeFileSync('dist/cjs/package.json', '{ "type": "commonjs" }\n')
