import type { ComponentChildren, InputHTMLAttributes } from 'preact'

interface FormProps {
  readonly class?: string
  readonly onSubmit: () => void
  readonly children: ComponentChildren
}

/** A form that the page submits itself. */
export function Form({ onSubmit, ...attributes }: FormProps) {
  const submit = (event: Event): void => {
    event.preventDefault()
    onSubmit()
  }
  return <form {...attributes} onSubmit={submit} />
}

type TextAttribute = 'value' | 'placeholder' | 'autocomplete' | 'spellcheck' | 'readOnly' | 'maxLength' | 'aria-label'

interface TextInputProps extends Pick<InputHTMLAttributes<HTMLInputElement>, TextAttribute> {
  readonly type?: 'password'
  readonly onInput: ((text: string) => void) | undefined
}

export function TextInput({ onInput, type, ...attributes }: TextInputProps) {
  const kind = type === undefined ? ({ type: 'text' } as const) : { type }
  return <input {...kind} {...attributes} onInput={event => onInput?.(event.currentTarget.value)} />
}

/** An input with its label above it. */
export function TextField({ label, ...input }: TextInputProps & { readonly label: string }) {
  return (
    <label class="field">
      {label}
      <TextInput autocomplete="off" {...input} />
    </label>
  )
}
