// Proves that each rewrite still matches what this version of esbuild prints. A rewrite that
// matches nothing would let runs pass that should fail.

import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type * as Esbuild from 'esbuild'
import { UsageError } from '../../../../src/errors.ts'
import { Project } from '../project-paths.ts'
import { type Built, build } from './build.ts'
import { ParsedBundle } from './parsed-bundle.ts'
import { rewrite } from './rewrites.ts'

const SAMPLE = {
  'package.json': '{}',
  'main.mjs': `import { late } from './late.mjs'; import 'cron'; import 'retry'
    export const early = (one) => late + one
    export const load = (name) => import(name)
    export function plain() { return Function('return this')() ?? Function('a', 'return import(a)') }`,
  'late.mjs':
    'await 1; export const late = 1; try { late() } catch {}; (async () => { await 2 })()',
  'node_modules/cron/index.js':
    'try { exports.run().catch((lost) => lost) } catch (error) { error() }',
  'node_modules/retry/index.js': 'try { for (;;) exports.run() } catch (error) { error() }',
}

/** What each rewrite makes of the sample. */
const WANTED: Readonly<Record<string, RegExp>> = {
  'catch blocks': /noteCaught\(error,false\).*noteCaught\(error,true\)/s,
  declarations: /__lyreUnused.*let early/s,
  functions: /\[one\].*plain\(\) \{\S+noteCall/s,
  'error handlers': /noteCatch\(lost\).*noteCatch\(error\)/s,
  'top-level await': /Promise\.all\(\[init_late/,
  awaits: /late\.mjs:1:1"\).*finally \{ \S+noteAwait/s,
  'try blocks': /let __lyreThrown.*noteTry/s,
  CommonJS: /__lyreModule\(/,
  'Function()': /__lyreGlobal.*refuseImport/s,
  'import()': /importComputed\(name\)/,
}

const proven = new WeakSet<object>()

/** @throws UsageError that names the rewrites which match no longer. */
export async function testRewrites(esbuild: typeof Esbuild): Promise<void> {
  if (proven.has(esbuild)) return
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'lyre-esbuild-')))
  try {
    for (const [name, text] of Object.entries(SAMPLE)) {
      mkdirSync(dirname(join(folder, name)), { recursive: true })
      writeFileSync(join(folder, name), text)
    }
    const file = join(folder, 'main.mjs')
    const broken = brokenIn(
      await build(esbuild, { file, replaced: [], app: undefined }, new Project(file)),
      folder,
    )
    if (broken.length > 0) {
      throw new UsageError(
        `the simulator does not understand how esbuild ${esbuild.version} prints ${broken.join(', ')}: npm install --save-dev esbuild@0.28`,
      )
    }
    proven.add(esbuild)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

function brokenIn(built: Built, folder: string): string[] {
  const { code } = rewrite(new ParsedBundle(built, folder), { ...built, mocks: [built.main] })
  return Object.entries(WANTED).flatMap(([name, wanted]) => (wanted.test(code) ? [] : name))
}
