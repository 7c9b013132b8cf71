// The files of a new project, which come from examples/starter/ in Lyre's package.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export const SCENARIO = 'test/heating.scenario.ts'

const SOURCES = ['src/shared.ts', 'src/sensor.ts', 'src/heater.ts', SCENARIO]
/** npm leaves a .gitignore out of a package, so the example cannot have one. */
const IGNORED = ['node_modules/', 'dist/', '.env*', 'repro-*.json']

export interface Starter {
  /** The command that compiles it. */
  readonly build: string
  /** The text of each file, by its path in the project. */
  readonly files: ReadonlyMap<string, string>
}

/** @param lyre the folder of Lyre's package. */
export function starterFor(root: string, name: string, lyre: string): Starter {
  const read = (path: string): string => readFileSync(join(lyre, 'examples/starter', path), 'utf8')

  // Another tsconfig.json, as from `tsc --init`, would not write dist/.
  const hasConfig = existsSync(join(root, 'tsconfig.json'))
  const config = hasConfig ? 'tsconfig.lyre.json' : 'tsconfig.json'
  const build = hasConfig ? `tsc -p ${config}` : 'tsc'
  const project = read('lyre.jsonc').replace('"tsc"', `"${build}"`).replace('my-project', name)

  const files = new Map([
    ['lyre.jsonc', project],
    ...SOURCES.map((path) => [path, read(path)] as const),
    [config, read('tsconfig.json')],
    ['.github/workflows/simulate.yml', read('simulate.yml')],
    ['.gitignore', `${IGNORED.join('\n')}\n`],
  ])
  return { build, files }
}
