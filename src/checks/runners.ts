import type { PolledName, PolledOptions } from './schema/index.js'
import { docker } from './kinds/docker/runner.js'
import { grpc } from './kinds/grpc/runner.js'
import { h2ping } from './kinds/h2ping/runner.js'
import { http } from './kinds/http/runner.js'
import { osService } from './kinds/os-service/runner.js'
import { script } from './kinds/script/runner.js'
import { tcp } from './kinds/tcp/runner.js'
import { tls } from './kinds/tls/runner.js'
import type { CheckResult, PolledKind, RunContext } from './types.js'
import { udp } from './kinds/udp/runner.js'

export const kinds = {
  docker,
  grpc,
  h2ping,
  http,
  os_service: osService,
  script,
  tcp,
  tls,
  udp,
} as const satisfies { readonly [Name in PolledName]: PolledKind<Name> }

export function runPolledCheck(options: PolledOptions, context: RunContext): Promise<CheckResult> {
  const kind: { run(options: PolledOptions, context: RunContext): Promise<CheckResult> } = kinds[options.type]
  return kind.run(options, context)
}
