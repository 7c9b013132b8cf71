/** The README and the contents of the guide repeat what the pages say. These tests keep them equal. */

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { COMMANDS } from '../../cli/subcommands/chat/commands.ts'
import { pagesOf } from '../support/manual.ts'

const ROOT = new URL('../..', import.meta.url)

function read(path: string): string {
  return readFileSync(new URL(path, ROOT), 'utf8')
}

function sectionOf(page: string, title: string): string {
  return page.split(/^## /m).find((section) => section.startsWith(`${title}\n`)) ?? ''
}

/** The pages that the tables of a text link to, in their order. */
function pagesIn(text: string): string[] {
  return text.match(/(?<=^\|.*[(/])[a-z-]+\.md(?=\))/gm) ?? []
}

t.test('both tables of contents have each page of the guide, in the same order', async (t) => {
  const listed = pagesIn(read('docs/guide/README.md'))
  const pages = readdirSync(new URL('docs/guide', ROOT)).filter((name) => name !== 'README.md')
  t.same(listed.toSorted(), pages.toSorted())
  t.same(pagesIn(sectionOf(read('README.md'), 'Guide')), listed)
})

t.test('the guide links to each reference page', async (t) => {
  const guide = pagesOf('docs/guide').map(read).join('\n')
  t.same(
    pagesOf('docs/reference').filter((path) => !guide.includes(path.replace('docs', '(..'))),
    [],
  )
})

t.test('the page about the chat has each command as /help shows it', async (t) => {
  const page = read('docs/guide/chat.md').replaceAll('\\|', '|')
  const usages = Object.entries(COMMANDS).map(([name, [rest]]) => `/${name} ${rest}`.trim())
  t.same(
    usages.filter((usage) => !page.includes(`\`${usage.replace('[NAME] ', 'NAME ')}\``)),
    [],
  )
})

t.test('each figure of the README stands on the page that it links to', async (t) => {
  const numbersIn = (text: string): string[] => text.match(/\d+(?:[.,]\d+)*/g) ?? []
  const lines = sectionOf(read('README.md'), 'Figures').match(/^- .*$/gm) ?? []
  t.ok(lines.length > 0)
  for (const line of lines) {
    const [, path = ''] = /\]\(([^)#]+)/.exec(line) ?? []
    const measured = numbersIn(read(path))
    const missing = numbersIn(line).filter((number) => !measured.includes(number))
    t.same(missing, [], line)
  }
})
