import fs from 'node:fs'
import path from 'node:path'
import type { DnsSettings, Instance } from '../model/state.js'
import type { Defect } from '../model/steps.js'
import { dnsConfig, serviceDefinition } from './definitions.js'

const dnsFile = 'dns.json'
/** Sorts after `dnsFile`, so that its settings would win. */
const extraFile = 'extra.json'

function invalidText(dns: DnsSettings, defect: Defect, id: string): string {
  const settings = { dns_config: dnsConfig(dns) }
  switch (defect) {
    case 'duplicate-id':
      return JSON.stringify({ ...settings, service: { id, name: 'web', port: 1 } })
    case 'unknown-key':
      return JSON.stringify({ ...settings, service: { name: 'web', prot: 1 } })
    case 'syntax':
      return JSON.stringify(settings).slice(0, -1)
  }
}

/** The agent's config directory. Each instance has a file of its own. */
export class ConfigFiles {
  readonly directory: string
  readonly #moves = new Map<string, number>()
  #revision = 0

  constructor(directory: string) {
    this.directory = directory
  }

  write(name: string, content: object): void {
    this.#replace(name, JSON.stringify(content))
  }

  writeInstance(instance: Instance): void {
    this.write(this.#fileOf(instance.id), { service: serviceDefinition(instance) })
  }

  removeInstance(id: string): void {
    fs.rmSync(path.join(this.directory, this.#fileOf(id)))
  }

  moveInstance(instance: Instance): void {
    this.removeInstance(instance.id)
    this.#moves.set(instance.id, (this.#moves.get(instance.id) ?? 0) + 1)
    this.writeInstance(instance)
  }

  /** Also takes back what `writeInvalid` has written. */
  writeDns(dns: DnsSettings): void {
    fs.rmSync(path.join(this.directory, extraFile), { force: true })
    this.write(dnsFile, { dns_config: dnsConfig(dns) })
  }

  writeInvalid(options: { isNewFile: boolean; dns: DnsSettings; defect: Defect; id: string }): void {
    this.#replace(options.isNewFile ? extraFile : dnsFile, invalidText(options.dns, options.defect, options.id))
  }

  writeRevision(): void {
    this.#replace('REVISION', `r${++this.#revision}\n`)
  }

  #fileOf(id: string): string {
    return `${id}-${this.#moves.get(id) ?? 0}.json`
  }

  #replace(name: string, text: string): void {
    const temporary = path.join(this.directory, '..', 'next')
    fs.writeFileSync(temporary, text)
    fs.renameSync(temporary, path.join(this.directory, name))
  }
}
