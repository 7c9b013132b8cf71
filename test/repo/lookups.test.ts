/**
 * Every plain object has `constructor`, `__proto__` and `toString`, so a table finds something for
 * these words. A table that any string can index has to be a Map. For all other tables, the
 * compiler checks the key.
 */

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const TABLE = /\bconst ([A-Z][A-Z\d_]*):\s*(?:Readonly<\s*|Partial<\s*)*Record<\s*string,/g

/** The tables that this code asks for a string, without asking whether the key is their own. */
function openTablesOf(code: string): string[] {
  return Array.from(code.matchAll(TABLE), ([, name]) => name)
    .filter((name) => RegExp(`\\b${name}\\[|\\bin ${name}\\b`).test(code))
    .filter((name) => !code.includes(`Object.hasOwn(${name},`))
}

t.test('a plain object that is asked for any string is found', async (t) => {
  const table = 'const UNITS: Readonly<Record<string, number>> = { s: 1 }\n'
  t.same(openTablesOf(`${table}UNITS[word]`), ['UNITS'])
  t.same(openTablesOf(`${table}word in UNITS`), ['UNITS'])
  t.same(openTablesOf(`${table}Object.hasOwn(UNITS, word) && UNITS[word]`), [])
  t.same(openTablesOf(`${table}Object.entries(UNITS)`), [])
})

t.test('no word is looked up in a plain object', async (t) => {
  const complaints = ['protocol', 'src', 'sim', 'web', 'cli']
    .flatMap((top) =>
      readdirSync(join(ROOT, top), { recursive: true }).map((name) => join(top, name)),
    )
    .filter((path) => /\.tsx?$/.test(path))
    .flatMap((path) =>
      openTablesOf(readFileSync(join(ROOT, path), 'utf8')).map(
        (name) => `${path}: make ${name} a Map, or give its keys a type`,
      ),
    )
  t.same(complaints, [])
})
