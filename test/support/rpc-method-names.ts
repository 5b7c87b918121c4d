import fs from 'node:fs'
import path from 'node:path'

/** Returns the names of all RPC methods between agents, from the string literals in the source. */
export function rpcMethodNames(): readonly string[] {
  const files = ['src/cluster', 'src/store', 'src/app/roles'].flatMap(area =>
    fs.readdirSync(area, { recursive: true }).map(name => path.join(area, String(name))),
  )
  const texts = files.filter(file => file.endsWith('.ts')).map(file => fs.readFileSync(file, 'utf8'))
  const names = texts.flatMap(text => [...text.matchAll(/'([a-z]+\/[a-z-]+)'/g)].map(([, name = '']) => name))
  return [...new Set(names)].filter(name => !name.startsWith('application/')).sort()
}
