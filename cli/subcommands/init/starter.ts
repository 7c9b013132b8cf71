// The files of a new project, which come from examples/starter/ in Lyre's package.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { SCENARIO } from './manifest.ts'
import type { PackageManager } from './package-manager.ts'
import { pathFrom, repositoryOf } from './workspace.ts'

const SOURCES = ['src/shared.ts', 'src/sensor.ts', 'src/heater.ts', SCENARIO]
/** In CI, npx does not ask before it downloads a missing package. `--no` makes it fail instead. */
const NPX_IN_CI = 'npx --no -- lyre'

export interface Starter {
  /** The command that compiles it. */
  readonly build: string
  /** The text of each file, by its path in the project. */
  readonly files: ReadonlyMap<string, string>
}

/** @param lyre the folder of Lyre's package. */
export function starterFor(
  root: string,
  name: string,
  lyre: string,
  manager: PackageManager,
): Starter {
  const read = (path: string): string => readFileSync(join(lyre, 'examples/starter', path), 'utf8')

  // Another tsconfig.json, as from `tsc --init`, would not write dist/.
  const hasConfig = existsSync(join(root, 'tsconfig.json'))
  const config = hasConfig ? 'tsconfig.lyre.json' : 'tsconfig.json'
  const build = hasConfig ? `tsc -p ${config}` : 'tsc'
  const project = read('lyre.jsonc').replace('"tsc"', `"${build}"`).replace('my-project', name)

  // GitHub reads only the workflows at the top of a repository.
  const top = repositoryOf(manager.top)
  const workflow = join(top, `.github/workflows/simulate${top === root ? '' : `-${name}`}.yml`)

  const files = new Map([
    ['lyre.jsonc', withSchemaPath(project, root, manager)],
    ...SOURCES.map((path) => [path, read(path)] as const),
    [config, read('tsconfig.json')],
    [pathFrom(root, workflow), adaptWorkflow(read('simulate.yml'), manager, pathFrom(top, root))],
  ])
  return { build, files }
}

/** In a workspace, npm and Yarn install Lyre at the top. */
export function withSchemaPath(text: string, root: string, { name, top }: PackageManager): string {
  const folder =
    [root, top].find((one) => existsSync(join(one, 'node_modules/lyre'))) ??
    (name === 'npm' || name === 'yarn' ? top : root)
  return text.replace('./node_modules', `${pathFrom(root, folder)}/node_modules`)
}

/** @param folder the path of the project in its repository. */
function adaptWorkflow(template: string, manager: PackageManager, folder: string): string {
  const text = template
    .replace('npm ci', manager.installInCi.join('\n      - run: '))
    .replace(NPX_IN_CI, manager.name === 'npm' ? NPX_IN_CI : manager.lyre)
  if (folder === '.') return text

  const defaults = `defaults:\n  run:\n    working-directory: ${JSON.stringify(folder)}\n`
  return text
    .replace(/^(?=jobs:)/m, () => defaults)
    .replace(/^ +(?=report\.xml|repro-)/gm, (indent) => `${indent}${folder}/`)
}
