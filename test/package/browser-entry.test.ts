/** What bundlers, servers and the compiler get of `lyre/browser` and `lyre/services`. */

import { writeFileSync } from 'node:fs'
import { builtinModules } from 'node:module'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { type BuildOptions, build } from 'esbuild'
import t from 'tap'
import { createProject, ROOT, runProgram, TIMEOUT_MS } from './project.ts'

t.setTimeout(TIMEOUT_MS)
const project = await createProject(t, 'module', {})

async function bundle(contents: string, options: BuildOptions): Promise<string> {
  const stdin = { contents, resolveDir: project }
  const common = { bundle: true, minify: true, format: 'esm', tsconfigRaw: {} } as const
  return (await build({ ...common, ...options, stdin, write: false })).outputFiles[0].text
}

t.test('the whole client adds at most 34 kB to a page', async (t) => {
  const page = "export * from 'lyre/browser'; export * as shared from 'lyre/services'"
  const { length } = gzipSync(await bundle(page, { platform: 'browser' }))
  t.ok(length <= 34_000, `${length} bytes`)
})

t.test('a page that only uses a service gets at most 24 kB', async (t) => {
  const page = `import { join } from 'lyre/browser'
    import { defineService, use } from 'lyre/services'
    await use(await join(), defineService('lamp')).set(true)`
  const { length } = gzipSync(await bundle(page, { platform: 'browser' }))
  t.ok(length <= 24_000, `${length} bytes`)
})

t.test('Jest with jsdom, Electron and servers get the services of Node.js', async (t) => {
  const external = ['node:*', 'multicast-dns']
  for (const list of ['browser', 'browser module electron', 'browser module node', 'module']) {
    const conditions = list.split(' ')
    const options: BuildOptions = { platform: 'neutral', external, conditions }
    t.match(await bundle("export { serve } from 'lyre/services'", options), 'async_hooks', list)
  }
})

t.test('a program for Node.js can be bundled with the settings for browsers', async (t) => {
  const program = `import { CallError, defineService, use } from 'lyre/services'
    import { createLyre } from 'lyre'
    const lyre = createLyre({ interface: '127.0.0.1' })
    lyre.start()
      .then(() => use(lyre, defineService('absent'), { findMs: 0 }).ask())
      .catch((error) => console.log(error instanceof CallError))
      .then(() => lyre.stop())`
  const options: BuildOptions = { format: 'cjs', external: ['node:*', ...builtinModules] }
  writeFileSync(join(project, 'program.cjs'), await bundle(program, options))
  t.match(await runProgram(project, process.execPath, ['program.cjs']), { stdout: 'true' })
})

t.test(
  'a server can load the client, and both kinds of services have the same names',
  async (t) => {
    const program = `const names = (path) => Object.keys(require(path)).filter((name) => name !== 'switchToNode').sort()
    assert.deepEqual(names('./node_modules/lyre/dist/web/client/services.mjs'), names('lyre/services'))
    import('lyre/browser').then(({ join }) => assert.equal(join, require('lyre/browser').join))`
    t.match(await runProgram(project, process.execPath, ['-e', program]), { code: 0 })
  },
)

t.test('shared definitions keep their types in a page without the types of Node.js', async (t) => {
  const page = `import * as browser from 'lyre/browser'
    import { defineService, type StandardSchema } from 'lyre/services'
    declare const keys: { limit: StandardSchema<number>; 'room/*': StandardSchema<string> }
    const tab = await browser.join()
    const lamp = browser.use(tab, defineService<{ set(on: boolean): void }>('lamp'))
    lamp.set(true)
    // @ts-expect-error
    lamp.set('on')
    const typed = browser.typedValues(tab, keys)
    browser.valueStore(typed, 'limit').getSnapshot()[0].value.toFixed()
    // @ts-expect-error
    browser.valueStore(typed, 'limt')
    const map = await browser.openMap(tab, 'doors', { keys })
    browser.mapStore(map, 'room/*').getSnapshot()[0].value.trim()
    // @ts-expect-error
    browser.mapStore(map, 'limit').getSnapshot()[0].value.trim()`
  writeFileSync(join(project, 'page.ts'), page)
  const flags = '--ignoreConfig --noEmit --strict --module preserve --lib es2022,dom'.split(' ')
  const args = [join(ROOT, 'node_modules/typescript/bin/tsc'), ...flags, 'page.ts']
  const { code, stdout } = await runProgram(project, process.execPath, args)
  t.same({ code, stdout }, { code: 0, stdout: '' })
})
