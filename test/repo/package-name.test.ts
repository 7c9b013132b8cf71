/** The name `lyre` in the registry is not ours, so nothing may lead a reader or a runner there. */

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { MANUAL, pagesOf } from '../support/manual.ts'

const ROOT = new URL('../..', import.meta.url)
/** A command of a package manager that names the package, instead of a file or a URL. */
const FETCHES =
  /\b(?:(?:npm|pnpm|yarn|bun) (?:i|install|add|up|update|upgrade|dlx)|bunx|npx (?:-y|--yes))(?: -[\w-]+)* lyre(?![\w./-]|@npm:)/g

function read(path: string): string {
  return readFileSync(new URL(path, ROOT), 'utf8')
}

function sourcesOf(folder: string): string[] {
  return readdirSync(new URL(folder, ROOT), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name) && !name.includes('node_modules'))
    .map((name) => `${folder}/${name}`)
}

t.test('no message or page advises to install or update Lyre by its name', async (t) => {
  for (const advice of ['npm install lyre', 'npm i -g lyre@latest', 'npx --yes lyre init']) {
    t.ok(advice.match(FETCHES), advice)
  }

  const sources = ['cli', 'examples', 'sim', 'src', 'web'].flatMap(sourcesOf)
  const paths = [...MANUAL, 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md', ...sources]
  t.same(
    paths.filter((path) => read(path).match(FETCHES)),
    [],
  )
})

t.test('no workflow lets npx download a missing package', async (t) => {
  for (const path of [...pagesOf('.github/workflows'), 'examples/starter/simulate.yml']) {
    t.notMatch(read(path), /run: .*\bnpx (?!--no )/, path)
  }
})
