import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { readStartConfig, type StartConfig } from '../../src/app/startup/read-config.js'
import { agentFlags } from '../../src/config/index.js'
import { parseFlags } from '../../src/lib/process/flags.js'
import { writeFiles, type Files } from '../declared/datacenter.js'
import { FakeClock } from '../support/fake-clock.js'
import { RecordingLog } from '../support/recording-log.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

/** Reads a config as a starting agent does. `data` are the files of its data directory. */
export function startConfig(t: Test, written: object, data: Files = {}): StartConfig {
  const home = temporaryDirectory(t)
  const dataDir = path.join(home, 'data')
  fs.mkdirSync(dataDir)
  writeFiles(dataDir, data)
  writeFiles(home, { 'conf/agent.json': { data_dir: dataDir, node_name: 'web', bind_addr: '127.0.0.1', ...written } })
  const flags = parseFlags(agentFlags, [`-config-dir=${path.join(home, 'conf')}`])
  const config = readStartConfig(flags, new FakeClock(), new RecordingLog())
  t.teardown(() => config.persistence.discard())
  return config
}

/** The files of a server whose etcd has run. */
export const etcdData: Files = { 'etcd/data/member/wal/0.wal': '' }
