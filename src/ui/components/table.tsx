import type { ComponentChildren } from 'preact'

interface TableProps {
  readonly label: string
  readonly columns: readonly string[]
  /** Extra header cells that need more than a label. */
  readonly moreHeads?: ComponentChildren
  /** In a narrow window, stacks each row as a block instead of scrolling sideways. */
  readonly stacks?: boolean
  readonly children: ComponentChildren
}

/** A table that scrolls horizontally in a narrow window, also by keyboard. Its children are the rows. */
export function Table({ label, columns, moreHeads, stacks = false, children }: TableProps) {
  return (
    <div class="scrolls" tabIndex={0} role="region" aria-label={label}>
      <table class={stacks ? 'stacks' : undefined}>
        <thead>
          <tr>
            {columns.map(name => (
              <th key={name}>{name}</th>
            ))}
            {moreHeads}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  )
}
