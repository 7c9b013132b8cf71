/** The pages show the files of examples/greenhouse/ and examples/starter/ as they are. */

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'

const ROOT = new URL('../..', import.meta.url)

function read(path: string): string {
  return readFileSync(new URL(path, ROOT), 'utf8')
}

/** docs.slow.test.ts compiles `ts` blocks. These files import each other, so tsc checks them. */
function blocksOf(page: string): string[] {
  const blocks = read(page).matchAll(/^```(?:typescript|jsonc)\n(.*?)^```$/gms)
  return Array.from(blocks, ([, code]) => code)
}

t.test('the tutorial shows each program whole, and no other code than the example', async (t) => {
  const blocks = blocksOf('examples/greenhouse/README.md')
  const names = readdirSync(new URL('examples/greenhouse', ROOT)).filter((name) =>
    /\.(ts|jsonc)$/.test(name),
  )
  const textOf = (name: string): string => read(`examples/greenhouse/${name}`)
  t.same(
    names.filter((name) => !blocks.includes(textOf(name))),
    ['greenhouse.scenario.ts', 'hardware.ts'],
  )
  t.same(
    blocks.filter((code) => !names.some((name) => textOf(name).includes(code))),
    [],
  )
})

t.test('the first pages show no other code than lyre init writes', async (t) => {
  const names = ['lyre.jsonc', 'src/sensor.ts', 'src/heater.ts', 'test/heating.scenario.ts']
  const starter = names.map((name) => read(`examples/starter/${name}`)).join()
  for (const page of ['docs/guide/first-project.md', 'docs/guide/testing.md']) {
    const blocks = blocksOf(page)
    t.ok(blocks.length > 0, page)
    t.same(
      blocks.filter((code) => !starter.includes(code)),
      [],
    )
  }
})
