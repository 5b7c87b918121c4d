import fs from 'node:fs'
import path from 'node:path'
import { expandEnvFlag } from '../../config/index.js'
import { flagValue } from '../../lib/process/flags.js'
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
import type { Examination, DoctorResult } from './types.js'
import { examineTemplateUnits } from './units.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import type { Io } from '../output/io.js'
import { styled, type Style } from '../output/style.js'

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
    'Lists the current problems of the agent. Also checks, with or without an agent, the configuration files, the ports, DNS forwarding, etcd, certificates, disk, limits, the clock and the muster-template units. Suggests a fix for each and changes nothing. Reads the files in /etc/muster unless you specify other paths.',
  exits: [
    [0, 'no problems found, except possibly warnings'],
    [1, 'a problem was found'],
  ],
  examples: [
    ['muster doctor', 'on the affected machine'],
    ['muster doctor ./conf', 'for an agent that was started manually'],
  ],
  interspersed: true,
  flags: [formatFlag, expandEnvFlag, userFlag, ...clientFlags],
  async run(flags, io) {
    const asJson = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    const paths =
      flags.positional.length > 0 ? flags.positional : fs.existsSync(packaged.configDir) ? [packaged.configDir] : []
    const { settings, findings: inFiles } = examineConfiguration({
      paths: paths.map(one => path.resolve(io.cwd, one)),
      ...expansionOf(flags, io),
      user: flagValue(flags, userFlag.name),
    })
    const agent = await probeAgent(client)
    const findings = [...inFiles, ...(agent.finding === undefined ? [] : [agent.finding])]
    const context = { client, isReachable: agent.isReachable }
    findings.push(...(await examineAgent(context)), ...(await examineProblems(context)))
    const reported = new Set(findings.map(({ message }) => message))
    if (settings !== undefined)
      for (const examine of examinations)
        findings.push(...(await examine({ ...context, settings })).filter(({ message }) => !reported.has(message)))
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
