// Proves that each rewrite still matches what this version of esbuild prints. A rewrite that
// matches nothing would let runs pass that should fail.

import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type * as Esbuild from 'esbuild'
import { UsageError } from '../../../../src/errors.ts'
import { guardCatchBlocks } from '../dead-process-unwinding.ts'
import { Project } from '../project-paths.ts'
import { markAwaits } from './await-marks.ts'
import { type Built, build } from './build.ts'
import { askForModuleObjects } from './common-js.ts'
import { replaceGlobalIdioms } from './global-idioms.ts'
import { instrumentMocks } from './mock-calls.ts'
import { instrumentSchedulers } from './scheduler-catches.ts'
import { restoreDeclarations, withoutLate } from './temporal-dead-zone.ts'
import { awaitImportsTogether } from './top-level-await.ts'
import { watchTryBlocks } from './try-blocks.ts'

const SAMPLE = {
  'package.json': '{}',
  'main.mjs': `import { late } from './late.mjs'; import 'cron'
    export const early = (one) => late + one
    export function plain() { return Function('return this')() ?? Function('a', 'return import(a)') }`,
  'late.mjs':
    'await 1; export const late = 1; try { late() } catch {}; (async () => { await 2 })()',
  'node_modules/cron/index.js':
    'try { for (;;) exports.run().catch((lost) => lost) } catch (error) { error() }',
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
  const { text, map, files, main } = built
  const declarations = restoreDeclarations(text, map, folder)
  const allLines = text.split('\n').map((_, line) => line)
  const results: [name: string, rewritten: string, wanted: RegExp][] = [
    [
      'catch blocks',
      guardCatchBlocks(text, map, (...args) => `guard(${args})`),
      /guard\(error,true\)/,
    ],
    ['declarations', withoutLate(declarations), /__lyreUnused.*let early/s],
    ['functions', instrumentMocks(text, map, allLines), /\[one\].*plain\(\) \{\S+noteCall/s],
    ['error handlers', instrumentSchedulers(text, built), /noteCatch\(lost\).*noteCatch\(error\)/s],
    ['top-level await', awaitImportsTogether(text, files, main), /Promise\.all\(\[init_late/],
    ['awaits', markAwaits(text, built, folder), /late\.mjs:1:1"\).*finally \{ \S+noteAwait/s],
    ['try blocks', watchTryBlocks(text, built), /let __lyreThrown.*noteTry/s],
    ['CommonJS', askForModuleObjects(text, 'createModule'), /createModule\(/],
    ['Function()', replaceGlobalIdioms(text), /__lyreGlobal.*refuseImport/s],
  ]
  return results.flatMap(([name, rewritten, wanted]) => (wanted.test(rewritten) ? [] : name))
}
