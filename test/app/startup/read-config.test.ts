import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { systemClock } from '../../../src/lib/async/clock.js'
import { parseFlags } from '../../../src/lib/process/flags.js'
import { agentFlags } from '../../../src/config/index.js'
import { readStartConfig } from '../../../src/app/startup/read-config.js'
import { needsSymlinks } from '../../support/needs.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

t.test('if a config file is empty when the agent restarts, the agent uses its saved last valid content', async t => {
  const directory = temporaryDirectory(t)
  const conf = path.join(directory, 'conf')
  fs.mkdirSync(conf)
  const file = path.join(conf, 'web.json')
  fs.writeFileSync(file, JSON.stringify({ service: { name: 'web', port: 80 } }))
  const flags = parseFlags(agentFlags, [
    '-config-dir',
    conf,
    '-data-dir',
    path.join(directory, 'data'),
    '-bind=127.0.0.1',
  ])
  const start = async (): Promise<number | undefined> => {
    const config = readStartConfig(flags, systemClock, new RecordingLog())
    config.persistLastGood()
    await config.persistence.close()
    return config.initial.load.declared.services.get('web')?.definition.port
  }
  t.equal(await start(), 80)
  for (const text of ['', '// later', '']) {
    fs.writeFileSync(file, text)
    t.equal(await start(), 80, JSON.stringify(text))
  }
  fs.writeFileSync(file, '{}')
  t.equal(await start(), undefined)
})

const damages: Record<string, (file: string, dataDir: string) => void> = {
  'has a misspelled key': (file, dataDir) => {
    fs.writeFileSync(file, JSON.stringify({ data_dir: dataDir, log_levle: 'DEBUG' }))
  },
  'cannot be parsed': (file, dataDir) => {
    fs.writeFileSync(file, `{data_dir: "${dataDir}" log_level: "DEBUG"}`)
  },
  'is empty': file => {
    fs.writeFileSync(file, '')
  },
  'is a dangling link': file => {
    fs.rmSync(file)
    fs.symlinkSync('nowhere', file)
  },
}

for (const [what, damage] of Object.entries(damages))
  for (const hasStateDirectory of /key|parsed/.test(what) ? [true, false] : [true])
    void t.test(
      `a restart uses the last valid data_dir if the config file ${what}${hasStateDirectory ? '' : ' (no state dir)'}`,
      what === 'is a dangling link' ? needsSymlinks : {},
      async t => {
        const directory = temporaryDirectory(t)
        const file = path.join(directory, 'conf/agent.json')
        const dataDir = path.join(directory, 'data')
        fs.mkdirSync(path.dirname(file))
        fs.writeFileSync(file, JSON.stringify({ data_dir: dataDir, log_level: 'WARN' }))
        t.intercept(process, 'env', {
          value: { ...process.env, STATE_DIRECTORY: hasStateDirectory ? path.join(directory, 'state') : file },
        })
        const flags = parseFlags(agentFlags, ['-config-dir', path.dirname(file), '-bind=127.0.0.1'])
        const start = async () => {
          const config = readStartConfig(flags, systemClock, new RecordingLog())
          config.persistLastGood()
          await config.persistence.close()
          return [config.settings.dataDir, config.settings.log.level]
        }
        await start()
        damage(file, dataDir)
        t.strictSame([await start(), await start()], Array(2).fill([dataDir, 'warn']))
      },
    )
