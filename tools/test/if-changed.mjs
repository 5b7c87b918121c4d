// Skips a build whose result is up to date.
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'

/** Calls `build`, unless neither the `sources` nor the `outputs` have changed since it last succeeded here. */
export async function buildIfChanged({ sources, outputs, stampFile }, build) {
  const before = fingerprint(sources)
  const stamp = () => `${before} ${fingerprint(outputs)}`
  if (fs.existsSync(stampFile) && fs.readFileSync(stampFile, 'utf8') === stamp()) return
  await build()
  fs.mkdirSync(path.dirname(stampFile), { recursive: true })
  fs.writeFileSync(stampFile, stamp())
}

/** Changes when a file is added, removed or written, even if its modification time is then set back. */
function fingerprint(filesAndFolders) {
  const hash = createHash('sha256')
  const add = name => {
    const stats = fs.statSync(name, { throwIfNoEntry: false })
    if (stats?.isDirectory()) for (const entry of fs.readdirSync(name).sort()) add(path.join(name, entry))
    else hash.update(`${name} ${stats?.size} ${stats?.ctimeMs}\n`)
  }
  filesAndFolders.forEach(add)
  return hash.digest('hex')
}
