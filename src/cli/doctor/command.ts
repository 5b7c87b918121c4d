import fs from 'node:fs'
import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { expandEnvFlag } from '../../config/index.js'
import { canonicalPath } from '../../lib/fs/paths.js'
import { flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import { packaged, userFlag } from '../config/agent-user.js'
import { expansionOf } from '../config/expansion.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { probeAgent, examineAgent } from './agent.js'
import { examineCertificates } from './certificates.js'
import { examineConfiguration } from './configuration.js'
import { examineEtcd } from './etcd.js'
import { examineClock, examineDisk, examineFileLimits } from './machine.js'
import { examineDns } from './dns.js'
import { examinePorts } from './ports.js'
import { examineProblems } from './problems.js'
import { agentDirectories } from './running-agent.js'
import type { Examination, DoctorResult } from './types.js'
import { examineTemplateUnits } from './units.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import type { Io } from '../output/io.js'
import { styled, type Style } from '../output/style.js'
import { examineServers } from './servers.js'

const examinations: readonly Examination[] = [
  examinePorts,
  examineDns,
  examineEtcd,
  examineCertificates,
  examineDisk,
  examineFileLimits,
  examineClock,
  examineTemplateUnits,
]

export const command: CliCommand = {
  usage: 'doctor [options] [PATH...]',
  description:
    'Lists the current problems of the agent, and the servers that are down. Also checks, with or without an agent, the configuration files, the ports, DNS forwarding, etcd, certificates, disk, limits, the clock and the muster-template units. Suggests a fix for each and changes nothing. Unless you specify paths, it reads the files of the agent that runs on this machine, or else those in /etc/muster.',
  exits: [
    [0, 'no problems found, except possibly warnings'],
    [1, 'a problem was found'],
  ],
  examples: [
    ['muster doctor', 'on the affected machine'],
    ['muster doctor ./conf', 'for an agent that is not running, and has its files in ./conf'],
  ],
  interspersed: true,
  flags: [formatFlag, expandEnvFlag, userFlag, ...clientFlags],
  async run(flags, io) {
    const asJson = wantsJson(flags)
    const findings = await examine(await ApiClient.connect(flags, io), flags, io)
    if (asJson)
      printJson(
        io,
        findings.map(({ topic, state, message, remedy = '', code }) => ({
          Topic: topic,
          State: state,
          Found: message,
          Remedy: remedy,
          ...(code !== undefined && { Code: code }),
        })),
      )
    else for (const one of findings) io.out(lines(one, io))
    return findings.some(({ state }) => state === 'bad') ? 1 : 0
  },
}

async function examine(client: ApiClient, flags: ParsedFlags, io: Io): Promise<readonly DoctorResult[]> {
  const { isReachable, finding } = await probeAgent(client)
  const directories = isReachable ? await agentDirectories(client) : undefined
  const given = flags.positional.map(one => path.resolve(io.cwd, one))
  const known = given.length > 0 ? given : [packaged.configDir].filter(one => fs.existsSync(one))
  const paths = given.length > 0 ? given : (directories?.config ?? known)
  const { settings, findings: inFiles } = await examineConfiguration({
    paths,
    ...expansionOf(flags, io),
    user: flagValue(flags, userFlag.name),
    agent: directories !== undefined && areSame(paths, directories.config) ? { client, directories } : undefined,
  })

  const findings = [...inFiles, ...(finding === undefined ? [] : [finding])]
  if (isReachable)
    for (const ofAgent of [examineAgent, examineProblems, examineServers]) findings.push(...(await ofAgent(client)))
  if (settings === undefined) return findings
  // Any user's process may have responded as the agent, and must not make root run the etcd program of its files.
  const allowed = examinations.filter(one => one !== examineEtcd || areSame(paths, known))
  for (const examination of allowed)
    for (const result of await examination({ client, isReachable, settings }))
      if (!findings.some(({ message }) => message === result.message)) findings.push(result)
  return findings
}

const areSame = (a: readonly string[], b: readonly string[]): boolean =>
  isDeepStrictEqual(a.map(canonicalPath), b.map(canonicalPath))

const marks: Readonly<Record<DoctorResult['state'], readonly [word: string, style: Style]>> = {
  good: ['ok', 'green'],
  warning: ['warning', 'yellow'],
  bad: ['bad', 'red'],
}

function lines({ topic, state, message, remedy, code }: DoctorResult, { color }: Io): string {
  const [word, style] = marks[state]
  const mark = word.padEnd('warning'.length)
  const first = `${color ? styled(style, mark) : mark}  ${topic}: ${message}${code === undefined ? '' : ` [${code}]`}\n`
  return remedy === undefined ? first : `${first}${' '.repeat(mark.length + 2)}${remedy}\n`
}
