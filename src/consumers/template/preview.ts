import fs from 'node:fs/promises'
import type { DeclaredTemplate } from '../../config/index.js'
import { errorMessage } from '../../lib/errors.js'
import { hasNul } from '../../lib/text/decode-text.js'
import { lineDiff } from '../../lib/text/line-diff.js'
import { unclassified, type GuardedText, type TemplatePreview } from '../../model/consumers/templates.js'
import type { Baseline } from './baseline.js'
import { originOf, type Compiled } from './compile.js'
import { statDestination } from './destination.js'
import type { Failovers } from './failovers.js'
import { withSuffix, Renderer, unguarded, type RendererDeps, type Rendering } from './renderer.js'

const timeoutMs = 10_000
/** Size of the files that are compared. */
const maxDiffBytes = 1024 * 1024

/** Renders a template once and compares the output with its destination. Writes and runs nothing. */
export async function previewTemplate(
  declared: DeclaredTemplate,
  compiled: Compiled,
  deps: RendererDeps,
  baseline: Baseline | undefined,
  failovers: Failovers | undefined,
): Promise<TemplatePreview> {
  const { definition } = declared
  const renderer = new Renderer(definition, deps, () => undefined)
  const timer = deps.clock.after(timeoutMs, () => {
    renderer.close()
  })
  const preview = {
    destination: definition.destination,
    origin: originOf(declared),
    diff: unguarded(''),
    problem: undefined,
  }
  try {
    const rendering = await renderer.render(compiled, baseline, failovers)
    if (rendering?.output === undefined) return { ...preview, problem: problemOf(rendering) }
    const blocked = rendering.hidden && withSuffix(rendering.hidden, ', so only a second reload would replace the file')
    const text = await diffOf(definition.destination, rendering.output)
    // No rule covers the template's own text, or whatever the file holds now.
    const redacted =
      text === '' ? '' : 'The file would change. The diff requires acl:write and read permission on its data.\n'
    const diff = { text, redacted, reads: [unclassified, ...rendering.reads] }
    return { ...preview, diff, problem: blocked && { isError: false, message: blocked } }
  } catch (error) {
    return { ...preview, problem: { isError: true, message: unguarded(errorMessage(error)) } }
  } finally {
    timer.cancel()
    renderer.close()
  }
}

function problemOf(rendering: Rendering | undefined): TemplatePreview['problem'] {
  if (rendering === undefined) return { isError: false, message: unguarded('its data did not load in time') }
  const { failure, waitingFor, reads } = rendering
  if (failure !== undefined) return { isError: !failure.isTransient, message: failure.message }
  const list = (pick: (one: GuardedText) => string): string => `it would wait for ${waitingFor.map(pick).join(', ')}`
  return { isError: false, message: { text: list(one => one.text), redacted: list(one => one.redacted), reads } }
}

async function diffOf(file: string, output: Buffer): Promise<string> {
  const size = (await statDestination(file))?.size ?? 0
  if (size === output.length && (size === 0 || output.equals(await fs.readFile(file)))) return ''
  if (Math.max(size, output.length) > maxDiffBytes) return 'The file would change. It is too large for a diff.\n'
  const before = size === 0 ? '' : await fs.readFile(file, 'utf8')
  const after = output.toString()
  if (hasNul(before) || hasNul(after)) return 'The file would change. Text with a NUL character is not shown.\n'
  return lineDiff(before, after)
}
