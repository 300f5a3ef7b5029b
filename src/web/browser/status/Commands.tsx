/** Sentences, each with a command and a button that copies it. */
import { useRef, useState } from 'preact/hooks'
import { listed } from '../../../common/words.ts'
import type { Shown } from './advice.ts'
import { bound, capital } from './Text.tsx'

export const Commands = ({ steps }: { readonly steps: readonly Shown[] }) => (
  <ul class="commands">
    {steps.map(({ text, command, on }, at) => (
      <li key={`${at} ${command}`}>
        {bound(capital(text))}
        {command !== undefined && <Command command={command} />}
        {on !== undefined && <small>on {listed(on)}</small>}
      </li>
    ))}
  </ul>
)

const saidForMs = 2_000

function Command({ command }: { readonly command: string }) {
  const code = useRef<HTMLElement>(null)
  const [label, setLabel] = useState('Copy')
  async function copy(): Promise<void> {
    try {
      await navigator.clipboard.writeText(command)
      setLabel('Copied')
    } catch {
      // Browsers offer navigator.clipboard only over https and on localhost.
      getSelection()?.selectAllChildren(code.current!)
      setLabel(document.execCommand('copy') ? 'Copied' : 'Selected')
    }
    setTimeout(() => setLabel('Copy'), saidForMs)
  }
  return (
    <div>
      <code ref={code}>
        {command.split(/( )/).map(word => (word === ' ' ? word : <span key={undefined}>{word}</span>))}
      </code>
      <button type="button" aria-label={`${label}: ${command}`} onClick={copy}>
        {label}
      </button>
    </div>
  )
}
