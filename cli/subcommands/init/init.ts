// `lyre init`: writes a small project that works, or only the project file for existing programs.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { packageOf } from '../../../src/fleet/installer/lyre-package-files.ts'
import { disk, saveFile, UsageError } from '../../../src/index.ts'
import { type Survey, surveyProject } from '../../../src/project/survey.ts'
import { withJson } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { perform, type VisitHooks } from '../../shared/subcommand-runner.ts'
import { draftProjectFile, plainNameOf } from './draft.ts'
import { extendManifest, type Manifest, rangeOf, readManifest } from './manifest.ts'
import { installCommandOf, packLyreInto, succeeds } from './package-manager.ts'
import { starterFor } from './starter.ts'

interface InitSettings {
  readonly skipInstall?: true
  readonly json?: true
}

/** The project that is being set up. */
interface Target extends VisitHooks {
  readonly root: string
  readonly name: string
  readonly manifest: Manifest
}

const NEXT_STEPS = [
  '  npx lyre dev       run all machines on this computer, with the dashboard',
  '  npx lyre sim       test them under power cuts and partitions',
  '  npx lyre install   set up the machines that lyre.jsonc names',
  '  npx lyre deploy    send them each later version',
]

/** Declares the flags and the action of `lyre init`. */
export function declare(subcommand: Subcommand): void {
  withJson(subcommand)
    .argument('[folder]', 'the folder of the project', '.')
    .option('--skip-install', 'add the packages to package.json, but do not install them')
    .addHelpText(
      'after',
      `
In a folder without code, it writes lyre.jsonc, two TypeScript programs, a
scenario and a workflow for CI. It adds scripts, packages and "type": "module"
to package.json, and installs the packages. Other files stay as they are.

In a project that has programs, it writes only lyre.jsonc, which lists them.

Examples:
  lyre init
  lyre init escape-room`,
    )
  subcommand.setAction(init)
}

function init(settings: InitSettings, io: ProcessIo, folder: string): Promise<number> {
  return perform(settings, io, async (hooks) => {
    const root = resolve(folder)
    const file = join(root, 'lyre.jsonc')
    if (existsSync(file)) {
      throw new UsageError(`nothing is written, because ${file} exists: run it with npx lyre dev`)
    }

    mkdirSync(root, { recursive: true })
    const found = readManifest(join(root, 'package.json'))
    const name = plainNameOf(basename(String(found?.name ?? root)))
    const target = { ...hooks, root, name, manifest: found ?? { name, private: true } }
    const survey = surveyProject(root, target.manifest.scripts?.build)
    if (survey === undefined) await createStarter(target, settings, io)
    else describePrograms(target, survey)

    hooks.print('')
    hooks.print(root === resolve() ? 'Next:' : `Next, in ${folder}:`)
    for (const line of NEXT_STEPS) hooks.print(line)
    return 0
  })
}

async function createStarter(target: Target, settings: InitSettings, io: ProcessIo): Promise<void> {
  const { root, name, manifest, print, warn } = target
  const lyre = packageOf(io.file)
  const { build, files } = starterFor(root, name, lyre)
  const range = rangeOf(manifest, 'lyre') ?? (await packLyreInto(root, lyre, io))

  const text = JSON.stringify(extendManifest(manifest, build, range), null, 2)
  await saveFile(disk, join(root, 'package.json'), `${text}\n`)
  print('added scripts, packages and "type": "module" to package.json')
  for (const [path, content] of files) writeNew(target, path, content)
  if (/^file:(\.\.|\/)/.test(range)) {
    warn(
      `a clone of this project will not find Lyre at ${range}: copy its .tgz file here, install that, and commit it`,
    )
  }

  const command = installCommandOf(root)
  if (settings.skipInstall) return print(`Install the packages with ${command}.`)
  print(`running ${command}`)
  if (!(await succeeds(command, root, io))) {
    throw new Error(`the project is written, but its packages are missing: run ${command} again`)
  }
}

function describePrograms(target: Target, survey: Survey): void {
  const { name, manifest, print } = target
  const build = manifest.scripts?.build === undefined ? survey.compile : 'npm run build'
  writeNew(target, 'lyre.jsonc', draftProjectFile(name, build, survey))

  print(`It runs ${survey.programs.join(', ')} on one machine.`)
  print('Check these programs, name your machines, and give each program its rights.')
  if (survey.programs.some((file) => file.endsWith('ts'))) {
    print('Node.js runs TypeScript only from 22.18 on. For older ones, set "build" and "app".')
  }
  if (!rangeOf(manifest, 'esbuild')) print('lyre sim needs esbuild: npm install --save-dev esbuild')
}

function writeNew({ root, print, printJson }: Target, path: string, text: string): void {
  const file = join(root, path)
  const isNew = !existsSync(file)
  if (isNew) {
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, text, { flag: 'wx' })
  }
  print(isNew ? `wrote ${path}` : `kept your ${path}`)
  printJson({ reply: 'init', file, isNew })
}
