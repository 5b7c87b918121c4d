#!/usr/bin/env node
// Builds the documentation site in site/dist, and fails on broken links.
//   node tools/docs.mjs            builds the site; set DOCS_BASE=/muster/ to host it under a path
//   node tools/docs.mjs --serve    serves a live preview at http://127.0.0.1:5173/
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

process.chdir(path.join(path.dirname(fileURLToPath(import.meta.url)), '../site'))

const [option] = process.argv.slice(2)
if (option !== undefined && option !== '--serve') fail(`unknown option ${option}: there is --serve only`)

// npm records the installed packages here.
const [lock, installed] = ['package-lock.json', 'node_modules/.package-lock.json'].map(
  name => fs.statSync(name, { throwIfNoEntry: false })?.mtimeMs ?? 0,
)
if (lock > installed) run('npm', 'ci', '--no-audit', '--no-fund')

if (option === '--serve') run('node_modules/.bin/vitepress', 'dev', '.', '--host', '127.0.0.1')
else {
  run('node_modules/.bin/vitepress', 'build', '.')
  const dead = deadLinks('dist', process.env.DOCS_BASE ?? '/')
  if (dead.length > 0) fail(dead.join('\n'))
  console.log(`The site is in ${path.resolve('dist')}`)
}

function run(program, ...args) {
  const { status, error } = spawnSync(program, args, { stdio: 'inherit' })
  if (status !== 0) fail(error?.message ?? `${program} ${args.join(' ')}: exit code ${status}`)
}

function fail(message) {
  console.error(message)
  process.exit(1)
}

/** Returns one line for each link to a missing page, file or heading. */
function deadLinks(folder, base) {
  const pages = new Map(
    fs
      .readdirSync(folder, { recursive: true })
      .filter(name => name.endsWith('.html'))
      .map(name => [name, fs.readFileSync(path.join(folder, name), 'utf8')]),
  )
  const ids = new Map([...pages].map(([name, html]) => [name, new Set(html.match(/(?<= id=")[^"]+/g))]))
  return [...pages].flatMap(([name, html]) =>
    [...new Set(html.match(/(?<=<a [^>]*href=")[^"]+/g))]
      .filter(href => !/^[a-z]+:/.test(href))
      .filter(href => {
        const { pathname, hash } = new URL(href, `http://site${base}${name}`)
        const target = decodeURIComponent(pathname).slice(base.length)
        const page = [`${target}.html`, `${target}index.html`, target].find(file => pages.has(file))
        if (page === undefined) return !fs.existsSync(path.join(folder, target))
        return hash !== '' && !ids.get(page)?.has(decodeURIComponent(hash.slice(1)))
      })
      .map(href => `${name} links to ${href}, which is not there`),
  )
}
