// What a test file needs, derived from the file and from the test modules that it imports.
import fs from 'node:fs'
import path from 'node:path'
import { packages, platforms } from './programs.mjs'

/** A call that starts a program by a literal name, such as `run('dig', ...)`. */
const programCall = /\b(?:run|spawn|spawnSync|execFile|execFileSync|withoutNodeOptions|onLan)\(\s*'([\w-]+)'/g

const modules = new Map()

/**
 * `requires`: the programs of programs.mjs that it starts by a literal name, and the names in `// @requires NAME...` lines.
 * `programs`: the files that it starts with `builtProgram`, which must be bundled too.
 * `unit`: the test requires at most a platform and starts no process, so it runs from the sources alone.
 */
export function requirementsOf(file) {
  const reached = new Set([path.resolve(file)])
  for (const name of reached) for (const imported of readModule(name).imports) reached.add(imported)
  const all = [...reached].map(readModule)
  const requires = [...new Set(all.flatMap(module => module.requires))]
  const unit = requires.every(name => name in platforms) && !all.some(module => module.spawns)
  return { requires, programs: all.flatMap(module => module.programs), unit }
}

function readModule(file) {
  if (!modules.has(file)) {
    const text = fs.readFileSync(file, 'utf8')
    const specifiers = [...text.matchAll(/^(?:import|export) (?!type )(?:[^'=]* from )?'([^']+)'/gm)].map(
      match => match[1],
    )
    modules.set(file, {
      requires: [
        ...[...text.matchAll(programCall)].map(match => match[1]).filter(name => Object.hasOwn(packages, name)),
        ...[...text.matchAll(/^\/\/ @requires (.+)$/gm)].flatMap(match => match[1].split(' ')),
      ],
      programs: [...text.matchAll(/\bbuiltProgram\(\s*'([^']+)'/g)].map(match => `${match[1]}.ts`),
      spawns: specifiers.includes('node:child_process'),
      imports: specifiers
        .filter(specifier => specifier.startsWith('.'))
        .map(specifier => path.resolve(path.dirname(file), specifier.replace(/\.js$/, '.ts')))
        // The bundler reports a module that does not exist.
        .filter(name => name.startsWith(path.resolve('test') + path.sep) && fs.existsSync(name)),
    })
  }
  return modules.get(file)
}
