/**
 * The README and the contents of the guide repeat what the pages say. These tests keep them equal.
 */

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { COMMANDS } from '../../cli/subcommands/chat/commands.ts'
import { LYRE_VERSION } from '../../src/base/version.ts'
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

t.test(
  'the table of contents of each folder has all its pages, for the menu of the site',
  async (t) => {
    for (const folder of ['docs/guide', 'docs/reference']) {
      const pages = readdirSync(new URL(folder, ROOT)).filter((name) => name !== 'README.md')
      t.same(pagesIn(read(`${folder}/README.md`)).toSorted(), pages.toSorted(), folder)
    }
  },
)

t.test('each page of a numbered path ends with a link to the next', async (t) => {
  for (const title of ['The framework', 'Projects on Raspberry Pis']) {
    const pages = pagesIn(sectionOf(read('docs/guide/README.md'), title))
    t.ok(pages.length > 1, title)
    for (const [index, name] of pages.entries()) {
      const last = read(`docs/guide/${name}`).split('\n\n').at(-1)
      t.ok(last.startsWith('Next: ') && last.includes(`](${pages[index + 1] ?? ''}`), name)
    }
  }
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

t.test('the code, the changelog and the commands that install Lyre name its version', async (t) => {
  const { version } = JSON.parse(read('package.json'))
  t.equal(LYRE_VERSION, version)
  t.match(read('CHANGELOG.md'), `\n## ${version} `)
  for (const path of ['README.md', 'docs/guide/getting-started.md'])
    t.same([...new Set(read(path).match(/lyre-[\d.]+tgz/g))], [`lyre-${version}.tgz`], path)
})

t.test('each figure of the README stands on the page that it links to', async (t) => {
  const numbersIn = (text: string): string[] => text.match(/\d+(?:[.,]\d+)*/g) ?? []
  const lines = sectionOf(read('README.md'), 'Figures').match(/^- .*(?:\n {2}.*)*/gm) ?? []
  t.ok(lines.length > 0)
  for (const line of lines) {
    const [, path = ''] = /\]\(([^)#]+)/.exec(line) ?? []
    const measured = numbersIn(read(path))
    const missing = numbersIn(line).filter((number) => !measured.includes(number))
    t.same(missing, [], line)
  }
})
