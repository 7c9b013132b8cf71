/**
 * The commands that readers copy from the README and the guide have subcommands and flags that
 * exist.
 */

import { readFileSync } from 'node:fs'
import t from 'tap'
import { lyre } from '../support/command.ts'
import { MANUAL } from '../support/manual.ts'

const ROOT = new URL('../..', import.meta.url)
/**
 * A subcommand, perhaps a word that is its second one, and the rest up to a comment or another
 * command.
 */
const COMMAND = /(?:^|[\s`/(])lyre ([a-z]+)( [a-z]+\b)?([^`#|&\n]*)/gm

const helps = new Map<string, string>()

async function helpOf(words: string): Promise<string> {
  const help = helps.get(words) ?? (await lyre([...words.split(' '), '--help'])).text
  helps.set(words, help)
  return help
}

t.test('the help of each subcommand has the flags that the pages give it', async (t) => {
  const unknown: string[] = []
  for (const path of MANUAL) {
    const page = readFileSync(new URL(path, ROOT), 'utf8').replaceAll('\\\n', ' ')
    for (const [line, subcommand = '', second = '', rest = ''] of page.matchAll(COMMAND)) {
      const help = await helpOf(`${subcommand}${second}`)
      const flags = rest.match(/(?<= )--[a-z-]+/g) ?? []
      const known: readonly string[] = help.match(/--[a-z-]+/g) ?? []
      const isRight =
        help.includes(`lyre ${subcommand}`) && flags.every((flag) => known.includes(flag))
      if (!isRight) unknown.push(`${path}: ${line.trim()}`)
    }
  }
  t.ok(helps.size > 20, 'there are commands')
  t.same(unknown, [])
})
