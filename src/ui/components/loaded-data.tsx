import type { ComponentChildren } from 'preact'
import { linkTo } from '../route.js'
import type { Live } from '../live/live.js'
import { token } from '../session.js'
import { texts } from '../texts.js'

/** Renders a response's data, or its loading or error state. */
export function LoadedData<Data>({
  of,
  children,
  notFound,
}: {
  readonly of: Live<Data>
  readonly children: (data: Data) => ComponentChildren
  /** Rendered instead of the error for a 404. */
  readonly notFound?: ComponentChildren
}) {
  switch (of.state) {
    case 'loading':
      return (
        <p class="loading" role="status">
          {texts.loading}
        </p>
      )
    case 'refused':
      return of.status === 404 && notFound !== undefined ? <>{notFound}</> : <ErrorNotice {...of} />
    case 'ready':
      return of.hint === '' ? <>{children(of.data)}</> : <FilteredNotice hint={of.hint} />
  }
}

/** Renders a list response, or an empty state. */
export function LoadedList<Item>({
  of,
  emptyTitle,
  emptyDetail,
  children,
}: {
  readonly of: Live<readonly Item[]>
  readonly emptyTitle: string
  readonly emptyDetail?: string
  readonly children: (items: readonly Item[]) => ComponentChildren
}) {
  return (
    <LoadedData of={of}>
      {items =>
        items.length === 0 ? (
          <EmptyResult of={of} title={emptyTitle}>
            {emptyDetail !== undefined && <p>{emptyDetail}</p>}
          </EmptyResult>
        ) : (
          children(items)
        )
      }
    </LoadedData>
  )
}

/** The empty state of a list, or a notice if ACLs may be the reason for it. */
export function EmptyResult({
  of,
  title,
  children,
}: {
  readonly of: Pick<Live<unknown>, 'filtered'>
  readonly title: string
  readonly children?: ComponentChildren
}) {
  if (of.filtered !== true) return <Empty title={title}>{children}</Empty>
  return <FilteredNotice hint={token.value === '' ? texts.refused.mayBeFiltered : texts.refused.filtered} />
}

/** Shown when ACLs filtered out all results, which differs from an empty list. */
function FilteredNotice({ hint }: { readonly hint: string }) {
  return (
    <div class="notice">
      <strong>{texts.refused.allFiltered}</strong>
      <p>{hint}</p>
      <a href={linkTo(['access'])}>{texts.refused.logIn}</a>
    </div>
  )
}

/** Shows the agent's error message and hint. */
export function ErrorNotice({
  status,
  message,
  hint,
}: {
  readonly status: number
  readonly message: string
  readonly hint: string
}) {
  const isDenied = status === 403
  return (
    <div class="notice refused" role="alert">
      <strong>{isDenied ? texts.refused.title : texts.refused.failed}</strong>
      <p>{message}</p>
      {hint !== '' && <p class="hint">{hint}</p>}
      {isDenied && <a href={linkTo(['access'])}>{texts.refused.logIn}</a>}
    </div>
  )
}

/** An empty state with optional guidance. */
export function Empty({ title, children }: { readonly title: string; readonly children?: ComponentChildren }) {
  return (
    <div class="empty">
      <h2>{title}</h2>
      {children}
    </div>
  )
}
