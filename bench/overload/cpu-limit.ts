import fs from 'node:fs'
import path from 'node:path'

const periodMicros = 100_000
const version1 = '/sys/fs/cgroup/cpu'

/** A cgroup that limits the CPU time of its processes together. Creating one requires root. */
export class CpuLimit {
  readonly #isVersion1 = fs.existsSync(version1)
  readonly #directory: string

  constructor(name: string) {
    this.#directory = path.join(this.#isVersion1 ? version1 : '/sys/fs/cgroup', `muster-bench-${process.pid}-${name}`)
    fs.mkdirSync(this.#directory)
  }

  /** @param cores such as 0.1; Infinity for no limit */
  set(cores: number): void {
    const quota = cores === Infinity ? undefined : Math.round(cores * periodMicros)
    if (this.#isVersion1) this.#write('cpu.cfs_quota_us', String(quota ?? -1))
    else this.#write('cpu.max', `${quota ?? 'max'} ${periodMicros}`)
  }

  /** Returns a command that runs `command` in this cgroup. */
  wrap(command: readonly string[]): readonly [string, ...string[]] {
    return ['sh', '-c', 'echo $$ > "$0" && exec "$@"', path.join(this.#directory, 'cgroup.procs'), ...command]
  }

  /** @throws Error while it still has a process */
  remove(): void {
    fs.rmdirSync(this.#directory)
  }

  #write(file: string, text: string): void {
    fs.writeFileSync(path.join(this.#directory, file), text)
  }
}
