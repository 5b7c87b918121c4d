import { useState } from 'preact/hooks'
import { texts } from '../texts.js'

export function Copyable({ text }: { readonly text: string }) {
  const [copied, setCopied] = useState(false)
  const copy = async (): Promise<void> => {
    await copyText(text)
    setCopied(true)
    setTimeout(() => {
      setCopied(false)
    }, 1500)
  }
  return (
    <span class="copyable">
      <code>{text}</code>
      <button type="button" class="small" aria-label={`${texts.copy} ${text}`} onClick={() => void copy()}>
        {copied ? texts.copied : texts.copy}
      </button>
    </span>
  )
}

/** The clipboard API needs HTTPS or localhost, so fall back to `execCommand` elsewhere. */
async function copyText(text: string): Promise<void> {
  if (isSecureContext) {
    await navigator.clipboard.writeText(text)
    return
  }
  const field = document.createElement('textarea')
  field.value = text
  document.body.append(field)
  field.select()
  document.execCommand('copy')
  field.remove()
}
