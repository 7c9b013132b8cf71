/**
 * Checks what Biome cannot: banned words, orphans, rules and tests, links. First each check
 * finds a sample violation, then all of them read the whole tree.
 */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path/posix'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { wholeList } from '../support/list-patterns.ts'
import {
  checkAnchors,
  checkDeclarations,
  checkGlobals,
  checkHosts,
  checkLinks,
  checkOrphans,
  checkRules,
  checkScripts,
  checkText,
  checkTypeImports,
  type File,
} from '../support/tidy.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const NOT_OURS = /^(node_modules|dist(-.+)?|\.git|\.tap|coverage)$/
// Written in parts, because this file is checked, too.
const TO_DO = ['TO', 'DO'].join('')
const FIX_ME = ['FIX', 'ME'].join('')

function file(path: string, ...lines: string[]): File {
  return { path, text: `${lines.join('\n')}\n` }
}

t.test('random numbers and timers in pure code are found, with their replacement', async (t) => {
  for (const [line, instead] of [
    ['const n = Math.random()', 'host.random'],
    ['const signal = AbortSignal.timeout(10)', 'host.clock'],
  ] as const) {
    for (const path of ['protocol/zre/zre.ts', 'src/node/lyre.ts', 'sim/world/host.ts']) {
      t.match(checkGlobals(file(path, line)).join(), instead, `${line} in ${path}`)
    }
    t.same(checkGlobals(file('src/host/system/clock.ts', line)), [], `${line} in src/host/system/`)
    t.same(checkGlobals(file('cli/main.ts', line)), [], `${line} in cli/`)
    t.same(checkGlobals(file('src/node/lyre.ts', `// ${line}`)), [], `${line} in a comment`)
  }
})

t.test('types that are imported in place are found', async (t) => {
  const check = (line: string) => checkTypeImports(file('src/node/node-part.ts', line))
  t.equal(check("type Node = import('../node/lyre.ts').Lyre").length, 1)
  t.equal(check("type Module = typeof import('../node/lyre.ts')").length, 1)
  t.same(check("import('./events.ts').then(use)"), [])
})

t.test('a declaration of several unrelated things is found', async (t) => {
  const check = (line) => checkDeclarations(file('src/node/lyre.ts', line))
  t.equal(check('  const [a, b] = [x, y[0]]').length, 1)
  t.same(check('const [first] = [...peers]'), [])
})

t.test('unfinished work is found', async (t) => {
  t.equal(checkText(file('src/node/lyre.ts', `f() // ${TO_DO}: later`)).length, 1)
  t.equal(checkText(file('src/node/lyre.ts', '/**', ` * ${TO_DO} later`, ' */')).length, 1)
  t.same(
    checkText(file('src/node/lyre.ts', `// ${TO_DO} #12: later`, `// ${TO_DO}(#12): later`)),
    [],
  )
  t.equal(checkText(file('src/node/lyre.ts', `// ${FIX_ME} #12`)).length, 1)
})

t.test('registry hosts and resolved addresses are found', async (t) => {
  const host = ['registry', 'example', 'org'].join('.')
  t.equal(checkHosts(file('README.md', `npm install --registry ${host}`)).length, 1)
  t.equal(checkHosts(file('package-lock.json', '"resolved": "somewhere"')).length, 1)
  t.same(checkHosts(file('README.md', 'it is in the npm registry. Or not.')), [])
})

t.test('dead links and missing scripts are found', async (t) => {
  const exists = (path: string) => path === 'docs/guide' || path === 'README.md'
  const links =
    '[a](guide) [b](../README.md#top) [c](#d) [d](https://e.f/g) [e](gone.md) ![f](h.png)'
  t.match(checkLinks(file('docs/index.md', links), exists), wholeList([/gone\.md/, /h\.png/]))
  t.equal(checkLinks(file('docs/index.md', links), exists).length, 2)
  const text = '`npm test`, `npm start`, `npm run check` and `npm run test:gone`'
  const scripts = { test: '', start: '', check: '' }
  t.match(checkScripts(file('README.md', text), scripts), wholeList([/test:gone/]))
  t.equal(checkScripts(file('README.md', text), scripts).length, 1)
})

t.test('links to missing headings are found', async (t) => {
  const api = file('docs/api.md', '# Start, `stop()`', '```sh', '# a comment', '```', '[a](#gone)')
  const links = '[a](docs/api.md#start-stop) [b](docs/api.md#a-comment) [c](https://d.e/f.md#g)'
  const complaints = checkAnchors([api, file('README.md', links)])
  t.match(complaints, wholeList([/#gone/, /#a-comment/]))
  t.equal(complaints.length, 2)
})

t.test('files that no other file imports are found', async (t) => {
  const tree = [
    file('protocol/index.ts', "export { a } from './a.ts'", "export { b } from './b.ts'"),
    file('protocol/a.ts', ''),
    file('protocol/b.ts', ''),
    file('protocol/lonely.ts', ''),
    file('src/index.ts', "new URL('./companion.js', import.meta.url)"),
    file('src/companion.ts', ''),
    file('src/lonely.ts', ''),
    file('sim/index.ts', "export { a } from './a.ts'"),
    file('sim/a.ts', ''),
    file('sim/lonely.ts', ''),
    file('test/protocol/a.test.ts', "import '../../protocol/a.ts'", "import './../support/a.ts'"),
    file('test/src/lonely.test.ts', "import '../../src/lonely.ts'", "import '../../protocol/b.ts'"),
    file('test/support/a.ts', ''),
    file('test/support/lonely.ts', ''),
  ]

  t.match(
    checkOrphans(tree),
    wholeList([
      /^protocol\/b\.ts: no test in test\/protocol/,
      /^protocol\/lonely\.ts/,
      /^src\/lonely\.ts/,
      /^sim\/lonely\.ts/,
      /^test\/support\/lonely\.ts/,
    ]),
  )
  t.equal(checkOrphans(tree).length, 5)
})

t.test('rules without a test, and references to missing rules, are found', async (t) => {
  const page = file('protocol/a.md', '- **1.1** MUST x.', '- **1.2** MUST y.', '- **2.1** MUST z.')
  const code = file('protocol/a.ts', '// Spec: a.md 1.1')
  const tests = file('test/protocol/a.test.ts', '// a.md 1.1 and 2.1', "t.test('y (a.md 1.2)')")
  t.same(checkRules([page, code, tests]), [])
  t.match(checkRules([page, code]), wholeList([/a\.md 1\.1 is cited/, /a\.md 1\.2/, /a\.md 2\.1/]))
  t.match(checkRules([page, tests]), wholeList([/no code beside it/]))
  const wrong = file('protocol/a.ts', "throw new WireError('a.md 1.3')")
  t.match(checkRules([page, wrong, tests]), wholeList([/protocol\/a\.ts cites a\.md 1\.3/]))
})

t.test('the tree is tidy', async (t) => {
  const files = readTree('')
  const code = files.filter(({ path }) => /\.(tsx?|mjs)$/.test(path))
  const pages = files.filter(({ path }) => path.endsWith('.md'))
  const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  t.ok(code.length > 0 && pages.length > 0, 'there is a tree to read')
  t.same(code.flatMap(checkTypeImports), [], 'Biome sees all imports')
  t.same(code.flatMap(checkGlobals), [], 'nobody goes past the Host')
  t.same(code.flatMap(checkDeclarations), [], 'a declaration declares one thing')
  t.same(code.flatMap(checkText), [], 'files are finished')
  t.same(files.flatMap(checkHosts), [], 'no registry is named')
  t.same(checkOrphans(code), [], 'every file is used')
  t.same(checkRules(files), [], 'rules have tests, and citations have rules')
  t.same(
    pages.flatMap((page) => checkLinks(page, (path) => existsSync(join(ROOT, path)))),
    [],
    'links lead somewhere',
  )
  t.same(checkAnchors(pages), [], 'links lead to their headings')
  t.same(
    pages.flatMap((page) => checkScripts(page, scripts)),
    [],
    'pages name scripts that exist',
  )
})

/** All text files of the project, with their paths from the root. */
function readTree(folder: string): File[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name)
    if (NOT_OURS.test(entry.name)) return []
    if (entry.isDirectory()) return readTree(path)
    const ours = entry.isFile() && /\.(tsx?|mjs|md|json)$|(^|\/)\.[a-z]+(rc)?$|^\.ci\//.test(path)
    return ours ? [{ path, text: readFileSync(join(ROOT, path), 'utf8') }] : []
  })
}
