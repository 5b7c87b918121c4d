import fs from 'node:fs'
import { diagnosticLine } from '../../config/index.js'
import { ProcessFiles, TemplateCommandRunner } from '../../consumers/standalone/index.js'
import { templateDiagnostics } from '../../consumers/template/index.js'
import { flagIsSet } from '../../lib/process/flags.js'
import { version } from '../../version.js'
import type { CliCommand } from '../command.js'
import type { Io } from '../output/io.js'
import { connectionOf } from './connection.js'
import { templateFlags } from './flags.js'
import { readSettings, type TemplateSettings } from './settings.js'

export const command: CliCommand = {
  usage: 'template [options]',
  description:
    'Renders templates in the language of consul-template and keeps the files current, against any muster or Consul agent. '
    + 'SIGHUP or "muster template reload" reloads the configuration and restores the files. With -exec, it supervises a child process and exits with the child\'s code. '
    + 'An agent can also run templates itself, from its configuration.',
  exits: [
    [0, 'stopped by a signal, or with -once: every file is current and its command succeeded'],
    [1, 'the configuration is invalid, or with -once: a template, query, check or command failed'],
  ],
  examples: [
    ['muster template -template "web.ctmpl:/etc/nginx/conf.d/web.conf:nginx -s reload"', 'keep a file current'],
    ['muster template -template web.ctmpl -dry -once', 'print the output'],
    ['muster template -config /etc/consul-template.d', "use consul-template's configuration"],
    [
      'muster template -template app.ctmpl:app.conf -exec "app -c app.conf" -exec-reload-signal SIGHUP',
      'supervise a program',
    ],
  ],
  flags: templateFlags,
  rejectsArguments: 'quote the command of -exec; "muster template status" shows the templates of an agent',
  async run(cliFlags, io) {
    if (flagIsSet(cliFlags, 'version')) {
      io.out(`muster v${version}\n`)
      return 0
    }
    const settings = readSettings(cliFlags, io)
    if (flagIsSet(settings.flags, 'parse-only')) return parseOnly(settings, io)
    if (settings.dry) io.exitOnClosedOutput?.()
    else io.detachOutput?.()
    const connection = await connectionOf(settings.flags, io)
    const files = new ProcessFiles(io.err)
    try {
      files.update(settings.log, settings.pidFile)
      const runner = new TemplateCommandRunner(settings, connection, {
        env: io.env,
        interrupted: () => io.interrupted,
        print: (destination, output) => {
          io.out(`> ${destination}\n`)
          io.out(output)
        },
        files,
        reread: async previous => {
          const next = readSettings(cliFlags, io, previous)
          return { settings: next, connection: await connectionOf(next.flags, io) }
        },
      })
      return await runner.run()
    } finally {
      await files.close()
    }
  },
}

function parseOnly({ templates }: TemplateSettings, io: Io): number {
  for (const { definition } of templates.values()) if (definition.source !== '') fs.accessSync(definition.source)
  const diagnostics = [...templates.values()].flatMap(templateDiagnostics)
  for (const diagnostic of diagnostics) io.err(`${diagnosticLine(diagnostic)}\n`)
  return diagnostics.length === 0 ? 0 : 1
}
