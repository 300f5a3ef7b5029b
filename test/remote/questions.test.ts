import { expect, test } from 'vitest'
import { askPassword, askText } from '../../src/remote/questions.ts'
import type { Terminal } from '../../src/system/terminal.ts'

test.for([askText, askPassword])('a question of the server cannot control the terminal', async ask => {
  const terminal = { question: async (text: string) => text } as Terminal
  expect((await ask(terminal, 'Your token\n\u001b[31mCode'))?.trim()).toBe('Your token\n?[31mCode:')
})
