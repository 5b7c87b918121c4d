import { useEffect, useRef } from 'preact/hooks'
import type { AgentSelfJson } from '../../model/api/agent.js'
import type { AgentConfigJson, ConfigFileJson, DiagnosticJson } from '../../model/api/config.js'
import { withQuery } from '../api.js'
import { route, queryParam, linkTo } from '../route.js'
import { useLive } from '../live/live.js'
import { LoadedData, Empty } from '../components/loaded-data.js'
import { matches, Search } from '../components/search.js'
import { useData } from '../components/use-data.js'
import { visit } from '../navigation.js'
import { texts } from '../texts.js'
import { Plan, Reloads, Settings } from './configuration.js'

const { files: words } = texts

const tabs = ['files', 'reloads', 'plan', 'settings'] as const

/** This agent's config files, their diagnostics and the reload results. */
export function Files() {
  const live = useLive<AgentConfigJson>('/v1/agent/config')
  const self = useLive<AgentSelfJson>('/v1/agent/self')
  const activeTab = tabs.find(tab => tab === route.value.path[1]) ?? 'files'
  return (
    <>
      <h1>{words.title}</h1>
      {self.state === 'ready' && <p class="sum">{words.owner(self.data.Config.NodeName)}</p>}
      <nav class="tabs" aria-label={words.title}>
        {tabs.map(tab => (
          <a
            key={tab}
            href={linkTo(tab === 'files' ? ['files'] : ['files', tab])}
            aria-current={tab === activeTab ? 'page' : undefined}
          >
            {words.tabs[tab]}
          </a>
        ))}
      </nav>
      <LoadedData of={live}>
        {config => {
          switch (activeTab) {
            case 'files':
              return <FileList config={config} />
            case 'reloads':
              return <Reloads reloads={config.Reloads} />
            case 'plan':
              return <Plan version={config.Reloads[0]?.Number} />
            case 'settings':
              return <Settings config={config} />
          }
        }}
      </LoadedData>
    </>
  )
}

function FileList({ config: { Files: files, Paths: paths } }: { readonly config: AgentConfigJson }) {
  const search = queryParam('q')
  const requested = queryParam('file')
  const found = files.filter(({ Path }) => matches(search, Path))
  const broken = found.filter(({ Diagnostics }) => Diagnostics.length > 0)
  const sorted = [...broken, ...found.filter(({ Diagnostics }) => Diagnostics.length === 0)]
  const selected =
    requested === ''
      ? (broken.find(({ State }) => State !== 'applied') ?? sorted[0])
      : files.find(({ Path }) => Path === requested)
  const list = useRef<HTMLUListElement>(null)
  const text = useRef<HTMLDivElement>(null)
  useEffect(() => {
    list.current?.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest' })
    // In a narrow window, the text is below the list.
    if (requested !== '' && list.current?.offsetLeft === text.current?.offsetLeft) text.current?.scrollIntoView()
  }, [visit.value])
  if (files.length === 0 && requested === '') {
    return (
      <Empty title={words.none}>
        <p>{paths.length === 0 ? words.noneDetail : words.noneIn(paths.join(', '))}</p>
      </Empty>
    )
  }
  return (
    <>
      <div class="filters">
        <Search label={words.search} />
      </div>
      <div class="beside">
        <ul ref={list} class="plain files">
          {sorted.length === 0 && <li class="faint">{words.noMatch}</li>}
          {sorted.map(file => (
            <FileLink key={file.Path} file={file} isSelected={file === selected} />
          ))}
        </ul>
        <div ref={text}>
          {selected !== undefined && <FileText file={selected} />}
          {selected === undefined && requested !== '' && (
            <Empty title={words.notRead(requested)}>
              <p>{words.notReadDetail}</p>
            </Empty>
          )}
        </div>
      </div>
    </>
  )
}

function FileLink({ file, isSelected }: { readonly file: ConfigFileJson; readonly isSelected: boolean }) {
  return (
    <li>
      <a
        href={linkTo(['files'], { file: file.Path, q: queryParam('q') })}
        aria-current={isSelected ? 'true' : undefined}
        data-row
      >
        <code>{nameOf(file.Path)}</code>
        <span class={stateClass(file)}>
          {file.Diagnostics.length > 0
            ? words.findings(...counts(file.Diagnostics))
            : file.Services + file.Checks > 0
              ? words.declares(file.Services, file.Checks)
              : words.declaresNothing}
        </span>
      </a>
    </li>
  )
}

/** Omits the directory, which the heading above the file's text shows. */
const nameOf = (path: string): string => path.replace(/^.*[/\\]/s, '')

const counts = (findings: readonly DiagnosticJson[]): [number, number] => [
  findings.filter(({ Severity }) => Severity === 'error').length,
  findings.filter(({ Severity }) => Severity === 'warning').length,
]

const stateClass = ({ State, Diagnostics }: ConfigFileJson): string =>
  State !== 'applied' ? 'critical' : Diagnostics.length > 0 ? 'warning' : 'faint'

const stateText = ({ State, Diagnostics }: ConfigFileJson): string =>
  Diagnostics.some(({ Code }) => Code === 'file-held') ? words.heldBack : words.states[State]

/** Shows a file with each diagnostic below its line. */
function FileText({ file }: { readonly file: ConfigFileJson }) {
  const content = useData<{ readonly Text: string; readonly Cut: boolean }>(
    withQuery('/v1/agent/config/file', { path: file.Path }),
    file.Hash,
  )
  const fileLevel = file.Diagnostics.filter(({ Line }) => Line === undefined)
  return (
    <section class="source" aria-labelledby="file">
      <h2 id="file">
        <code>{file.Path}</code> <span class={stateClass(file)}>{stateText(file)}</span>
      </h2>
      {fileLevel.map(finding => (
        <DiagnosticNote key={finding.Message} finding={finding} />
      ))}
      <LoadedData of={content}>
        {({ Text, Cut }) => (
          <>
            <Lines text={Text} findings={file.Diagnostics} />
            <p class="faint">
              {words.masked} {Cut && words.cut}
            </p>
          </>
        )}
      </LoadedData>
    </section>
  )
}

function Lines({ text, findings }: { readonly text: string; readonly findings: readonly DiagnosticJson[] }) {
  const requestedLine = Number(queryParam('line'))
  const targetLine = requestedLine > 0 ? requestedLine : findings.find(finding => finding.Line !== undefined)?.Line
  const lines = text.replace(/\r?\n$/, '').split(/\r?\n/)
  const target = useRef<HTMLLIElement>(null)
  useEffect(() => {
    target.current?.scrollIntoView({ block: 'center' })
  }, [targetLine, text, visit.value])
  return (
    <ol class="lines" tabIndex={0} aria-label={words.title}>
      {lines.map((line, at) => {
        const here = findings.filter(finding => finding.Line === at + 1)
        return (
          <li
            key={at}
            ref={at + 1 === targetLine ? target : null}
            class={here.length > 0 ? 'found' : at + 1 === targetLine ? 'wanted' : ''}
          >
            <Line text={line} column={here[0]?.Column} />
            {here.map(finding => (
              <DiagnosticNote key={finding.Message} finding={finding} />
            ))}
          </li>
        )
      })}
    </ol>
  )
}

/** Renders a line, underlining the token at `column`. */
function Line({ text, column }: { readonly text: string; readonly column: number | undefined }) {
  if (column === undefined) return <code>{text === '' ? ' ' : text}</code>
  const marked = /^(?:"[^"]*"?|'[^']*'?|[\w.-]+|.)/.exec(text.slice(column - 1))?.[0] ?? ' '
  return (
    <code>
      {text.slice(0, column - 1)}
      <mark>{marked}</mark>
      {text.slice(column - 1 + marked.length)}
    </code>
  )
}

function DiagnosticNote({ finding: { Severity, Message, Hint, Other } }: { readonly finding: DiagnosticJson }) {
  return (
    <div class={`finding ${Severity === 'error' ? 'critical' : 'warning'}`}>
      <p>{Message}</p>
      {Hint !== undefined && (
        <p>
          <b>{words.hint}</b> {Hint}
        </p>
      )}
      {Other !== undefined && (
        <p>
          {words.otherLocation} <code>{Other}</code>
        </p>
      )}
    </div>
  )
}
