// Runs the manual's PowerShell with PowerShell 7 for Linux, which has the same language but not the Windows cmdlets.
// @requires root ip bash coreutils dig pwsh
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { run } from '../../support/run.js'
import { blocksOf, fencedBlocks, runBlocks } from '../../support/shell-document.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const page = 'docs/windows-and-macos.md'
const env = { POWERSHELL_TELEMETRY_OPTOUT: '1', POWERSHELL_UPDATECHECK: 'Off' }

function scriptOf(t: Test, text: string): string {
  const file = path.join(temporaryDirectory(t), 'script.ps1')
  fs.writeFileSync(file, `$ErrorActionPreference = 'Stop'\n${text}`)
  return file
}

const pwsh = (t: Test, text: string) => run('pwsh', ['-NoProfile', '-File', scriptOf(t, text)], { env })

const helpers = `
function Resolve-DnsName($Name, $Type, $Server) { @{ IPAddress = dig +short "@$Server" $Name $Type } }

# Retries, because this script is faster than a reader.
function Assert-Output($Command, $Expected) {
  $deadline = (Get-Date).AddSeconds(30)
  while (($found = "$(& $Command)") -cne $Expected) {
    if ((Get-Date) -gt $deadline) { throw "$Command printed '$found' instead of '$Expected'" }
    Start-Sleep -Milliseconds 100
  }
}
`

t.test('the commands of the PowerShell tutorial print the output shown', async t => {
  const [section = ''] = /(?<=^### Getting started in PowerShell)[^]*?^## /m.exec(fs.readFileSync(page, 'utf8')) ?? []
  const commands = fencedBlocks(section, 'powershell')
    .map(({ text }) => text.replace(/^(.+) {2}# (.+)$/gm, "Assert-Output { $1 } '$2'"))
    .join('')
  t.match(commands, /Assert-Output/)
  // The exit code is that of the last command, which stops the agent.
  const text = `pwsh -NoProfile -File ${scriptOf(t, `${helpers}${commands}exit $LASTEXITCODE`)}`
  await runBlocks(t, {
    before: `ln -s muster "$(command -v muster).cmd"; export ${Object.entries(env)
      .map(pair => pair.join('='))
      .join(' ')}`,
    blocks: [{ language: 'sh', text, line: 1, where: page }],
  })
})

t.test('every PowerShell block in the manual parses', async t => {
  for (const { text, where } of [page, 'docs/finding-services.md'].flatMap(name => blocksOf(name, 'powershell')))
    t.matchStrict(await pwsh(t, `$null = {\n${text}}`), { code: 0, err: '' }, where)
})

t.test('PowerShell changes flags with one hyphen as documented, and not those with two', async t => {
  const flags = ['-bind=10.0.0.1', '-config-dir=./conf', '-config-dir=$dir']
  const script = `$dir = 'a b'\n${['', '-'].map(more => `printf '[%s]' ${flags.map(flag => more + flag).join(' ')}`).join('\n')}`
  t.strictSame((await pwsh(t, script)).out.replaceAll('\n', '').split(/(?=\[--bind)/), [
    '[-bind=10][.0.0.1][-config-dir=][./conf][-config-dir=$dir]',
    '[--bind=10.0.0.1][--config-dir=./conf][--config-dir=a b]',
  ])
})
