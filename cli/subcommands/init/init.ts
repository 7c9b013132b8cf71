// `lyre init`: writes a small project that works, or only the project file for existing programs.

import { appendFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { ownCommand } from '../../../src/fleet/common/typed-commands.ts'
import { packageOf } from '../../../src/fleet/installer/lyre-package-files.ts'
import { disk, saveFile, UsageError } from '../../../src/index.ts'
import { gitignoreAddition } from '../../../src/project/gitignore.ts'
import { type Survey, surveyProject } from '../../../src/project/survey.ts'
import { withJson } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { perform, type VisitHooks } from '../../shared/subcommand-runner.ts'
import { draftProjectFile, plainNameOf } from './draft.ts'
import { configureManager } from './manager-settings.ts'
import { extendManifest, type Manifest, rangeOf, readManifest } from './manifest.ts'
import {
  findPackageManager,
  type PackageManager,
  packLyreInto,
  succeeds,
} from './package-manager.ts'
import { starterFor, withSchemaPath } from './starter.ts'
import { readOptional } from './workspace.ts'

interface InitSettings {
  readonly skipInstall?: true
  readonly json?: true
}

/** The project that is being set up. */
interface Target extends VisitHooks {
  readonly root: string
  readonly name: string
  readonly manifest: Manifest
  readonly manager: PackageManager
}

const GENERATED = ['node_modules/', 'dist/', 'repro-*.json']
/** Appending `.env*` would override an exception such as `!.env.example`. */
const ENV_FILES = ['.env', '.env.development']
const NEXT_STEPS = [
  'dev       run all machines on this computer, with the dashboard',
  'sim       test them under power cuts and partitions',
  'install   set up the machines that lyre.jsonc names',
  'deploy    send them each later version',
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
to package.json, and installs the packages with npm, pnpm, Yarn or Bun.

In a project that has programs, it writes only lyre.jsonc, which lists them.
An existing .gitignore gets the lines that it lacks.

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
      throw new UsageError(
        `nothing is written, because ${file} exists: run it with ${ownCommand()} dev`,
      )
    }

    mkdirSync(root, { recursive: true })
    const found = readManifest(join(root, 'package.json'))
    const name = plainNameOf(basename(String(found?.name ?? root)))
    const manager = findPackageManager(root, io)
    const target = { ...hooks, root, name, manager, manifest: found ?? { name, private: true } }
    const survey = surveyProject(root, target.manifest.scripts?.build)
    if (survey === undefined) await createStarter(target, settings, io)
    else describePrograms(target, survey)

    hooks.print('')
    hooks.print(root === resolve() ? 'Next:' : `Next, in ${folder}:`)
    for (const line of NEXT_STEPS) hooks.print(`  ${manager.lyre} ${line}`)
    return 0
  })
}

async function createStarter(target: Target, settings: InitSettings, io: ProcessIo): Promise<void> {
  const { root, name, manifest, manager, print, warn } = target
  const lyre = packageOf(io.file)
  const { build, files } = starterFor(root, name, lyre, manager)
  const range = rangeOf(manifest, 'lyre') ?? (await packLyreInto(root, lyre, io))

  // Yarn 1 skips a member of a workspace that lacks a name or a version.
  const identity = manager.top === root ? {} : { name, version: '0.0.0' }
  const text = JSON.stringify({ ...identity, ...extendManifest(manifest, build, range) }, null, 2)
  await saveFile(disk, join(root, 'package.json'), `${text}\n`)
  print('added scripts, packages and "type": "module" to package.json')
  for (const [path, content] of files) writeNew(target, path, content)
  if (existsSync(join(root, '.gitignore')))
    extendGitignore(target, [...GENERATED, ...ENV_FILES], range)
  else writeNew(target, '.gitignore', gitignoreAddition('', [...GENERATED, '.env*'], range))
  await configureManager(target)
  if (/^file:(\.\.|\/)/.test(range)) {
    warn(
      `a clone of this project will not find Lyre at ${range}: copy its .tgz file here, install that, and commit it`,
    )
  }

  const command = manager.install
  if (settings.skipInstall) return print(`Install the packages with ${command}.`)
  print(`running ${command}`)
  if (!(await succeeds(command, root, io))) {
    throw new Error(`the project is written, but its packages are missing: run ${command} again`)
  }
}

function describePrograms(target: Target, survey: Survey): void {
  const { root, name, manifest, manager, print } = target
  const build = manifest.scripts?.build === undefined ? survey.compile : `${manager.name} run build`
  writeNew(
    target,
    'lyre.jsonc',
    withSchemaPath(draftProjectFile(name, build, survey), root, manager),
  )
  if (existsSync(join(root, '.gitignore')))
    extendGitignore(target, ENV_FILES, rangeOf(manifest, 'lyre'))

  print(`It runs ${survey.programs.join(', ')} on one machine.`)
  print('Check these programs, name your machines, and give each program its rights.')
  if (survey.programs.some((file) => file.endsWith('ts'))) {
    print('Node.js runs TypeScript only from 22.18 on. For older ones, set "build" and "app".')
  }
  if (!rangeOf(manifest, 'lyre')) {
    print(`package.json lacks Lyre, so first run: ${manager.name} add PATH/lyre-VERSION.tgz`)
  }
  if (!rangeOf(manifest, 'esbuild')) print(`lyre sim needs esbuild: ${manager.name} add -D esbuild`)
}

function extendGitignore(target: Target, ignored: readonly string[], range?: string): void {
  const file = join(target.root, '.gitignore')
  const added = gitignoreAddition(readOptional(file), ignored, range)
  if (added !== '') {
    appendFileSync(file, added)
    target.print(`added ${added.trim().replace(/\r?\n/g, ', ')} to .gitignore`)
  }
  target.printJson({ reply: 'init', file, isNew: false })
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
