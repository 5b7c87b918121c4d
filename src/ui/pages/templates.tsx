import type { TemplateJson } from '../../model/api/agent.js'
import { LoadedList } from '../components/loaded-data.js'
import { StatusMark } from '../components/status.js'
import { Ago } from '../components/time.js'
import { useLive } from '../live/live.js'
import { texts } from '../texts.js'

const { templates: words } = texts

const marks = { failed: 'critical', waiting: 'warning', loading: 'warning', ok: 'passing' } as const
const rank = ({ State }: TemplateJson): number => Object.keys(marks).indexOf(State)

/** Lists this agent's templates, those that need attention first. */
export function Templates() {
  const live = useLive<readonly TemplateJson[]>('/v1/agent/templates')
  return (
    <>
      <h1>{words.title}</h1>
      <LoadedList of={live} emptyTitle={words.none} emptyDetail={words.noneDetail}>
        {all => (
          <ul class="plain">
            {[...all]
              .sort((a, b) => rank(a) - rank(b))
              .map(template => (
                <li key={template.Destination}>
                  <TemplateItem template={template} />
                </li>
              ))}
          </ul>
        )}
      </LoadedList>
    </>
  )
}

function TemplateItem({ template }: { readonly template: TemplateJson }) {
  const { State, LastRender, LastError, LastCommand, WaitingFor } = template
  return (
    <>
      <div class="check">
        <StatusMark status={marks[State]} iconOnly />
        <strong>{template.Destination}</strong>
        <span class="tag">{words.states[State]}</span>
        {template.CommandPending && <span class="tag">{words.commandPending}</span>}
        <span class="faint">{template.Origin}</span>
        <span class="since">
          {LastRender === null ? (
            words.neverRendered
          ) : (
            <>
              {words.rendered} <Ago at={LastRender} />
            </>
          )}
        </span>
      </div>
      {WaitingFor.length > 0 && (
        <p>
          {words.waitingFor} <code>{WaitingFor.join(', ')}</code>
        </p>
      )}
      {template.FilteredByACLs.length > 0 && (
        <p>
          {words.filtered} <code>{template.FilteredByACLs.join(', ')}</code>
        </p>
      )}
      {LastError !== null && <Output title={words.lastError} at={LastError.At} text={LastError.Message} />}
      {LastCommand !== null && LastCommand.At !== LastError?.At && (
        <Output title={words.command(LastCommand.Error)} at={LastCommand.At} text={LastCommand.Output} />
      )}
      {template.Redacted && <p class="faint">{words.redacted}</p>}
    </>
  )
}

function Output({ title, at, text }: { readonly title: string; readonly at: string; readonly text: string }) {
  return (
    <>
      <p class="faint">
        {title} (<Ago at={at} />)
      </p>
      {text !== '' && <pre tabIndex={0}>{text}</pre>}
    </>
  )
}
