// `lyre install`: sets up machines with an application, its keys, its services and its updates.

import { statSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { sanitize } from '../../../src/base/wording.ts'
import { ownCommand, typedWord } from '../../../src/fleet/common/typed-commands.ts'
import { createInstaller } from '../../../src/fleet/installer/installer.ts'
import { packageOf } from '../../../src/fleet/installer/lyre-package-files.ts'
import { UsageError } from '../../../src/index.ts'
import { PLAIN_NAME, PLAIN_NAME_RULE } from '../../../src/project/setting-parsers.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { projectOf } from '../../shared/project.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { perform } from '../../shared/subcommand-runner.ts'
import { type InstallFlags, withInstallFlags } from './flags.ts'
import { packLyre } from './laptop/bootstrap.ts'
import { portableDataPath } from './laptop/data-paths.ts'
import {
  compare,
  install,
  ReinstallError,
  type Result,
  type Rollout,
  remove,
} from './laptop/machine-setup.ts'
import { installProject } from './laptop/project-install.ts'
import { connect, type Target } from './laptop/ssh.ts'
import { readMembership } from './plan/admission.ts'
import { Passwords } from './sudo-passwords.ts'

const HERE = 'this machine'

/** Declares the flags and the action of `lyre install`. */
export function declare(subcommand: Subcommand): void {
  withInstallFlags(subcommand)
  subcommand.addHelpText(
    'after',
    `
Each machine needs Linux with systemd, Node.js, and ssh as root or with sudo.
Run it again to change settings, to upgrade Lyre or to finish after a power cut.

Without --app, it builds the project of lyre.jsonc, and installs its machines
or the named ones. With --app, the settings are flags that a machine remembers.

Examples:
  lyre install
  lyre install pi-2 --replace
  lyre install pi-1.local pi-2.local pi-3.local --app app
  lyre install pi-1.local --app app --program door,light --env MODE=night
  lyre install pi-1.local --app app --settings-only --env TOKEN=new
  lyre install 10.0.0.7 --app app --as door --role door
  lyre install pi-1.local --app app --remove

Exit codes: 0: all machines are ok; 1: one is not; 2: wrong usage.`,
  )
  subcommand.setAction(run)
}

async function run(flags: InstallFlags, io: ProcessIo, given: readonly string[]): Promise<number> {
  if (flags.settingsOnly && flags.remove) throw new UsageError('choose --settings-only or --remove')
  if (flags.open) throw new UsageError('updates need a sealed network: leave out --open')
  const project = flags.app === undefined ? projectOf(flags, io) : undefined
  return await (project
    ? installProject(project, flags, io, given)
    : installHosts(flags, io, given))
}

async function installHosts(
  flags: InstallFlags,
  io: ProcessIo,
  given: readonly string[],
): Promise<number> {
  const hosts = [...new Set(given)]
  const { app, folder } = checkUsage(flags, hosts)
  const data = flags.data?.map((path) => portableDataPath(folder, path))

  const membership = flags.remove ? undefined : await readMembership(flags, io)
  const pack = flags.local ? undefined : packLyre(packageOf(io.file))
  const passwords = new Passwords(io)

  return perform(flags, io, async ({ print, printJson, warn, printError, signal }) => {
    const names = new Set<string>()
    const rollout: Rollout = { deploys: new Map(), hasPassedProbation: false }

    const setUp = async (host: string): Promise<Result> => {
      if (pack) print(sanitize(`${host}: connecting`))
      const askPassword = (attempt: number) => passwords.ask(host, attempt)
      const target: Target = pack
        ? await connect(host, { app, pack, signal, askPassword, variables: io.variables })
        : createInstaller(app, io)

      const setup = {
        target,
        app,
        folder,
        flags: { ...flags, ...(data && { data }) },
        names,
        rollout,
        io: { ...io, signal },
        print: (line: string) => print(sanitize(`${host}: ${line}`)),
        warn: (line: string) => warn(sanitize(`${host}: ${line}`)),
      }
      return (membership ? install(setup, membership) : remove(setup)).finally(() => target.close())
    }

    const results = new Map<string, Result>()
    let untouched: string[] = []
    try {
      // Install the hosts sequentially, because ssh and sudo may prompt, and a fleet should not
      // restart all at once.
      for (const host of flags.local ? [HERE] : hosts) {
        try {
          const result = await setUp(host)
          results.set(host, result)
          printJson({ event: 'install', time: Date.now(), host, ...result })
        } catch (error) {
          signal.throwIfAborted()

          const [why, ...details] = (error as Error).message
            .split('\n')
            .map((line) => sanitize(line))
          printError(`${host}: ${why}`, details, { host, details })
          if (!(error instanceof ReinstallError)) continue
          untouched = hosts.slice(hosts.indexOf(host) + 1)
          break
        }
      }
    } finally {
      passwords.close()
    }

    for (const host of untouched) {
      printError(sanitize(`${host}: left as it was, because an earlier machine has failed`), [], {
        host,
        details: [],
      })
    }

    const failed = flags.local
      ? []
      : hosts.filter((host) => !results.has(host) && !untouched.includes(host))
    if (hosts.length > 1 && failed.length > 0) {
      warn(
        `${failed.length} of ${hosts.length} machines have failed: ${sanitize(failed.join(' '))}`,
      )
    }
    if (failed.length > 0 || results.size === 0) return 1

    const [{ state, group = '' }] = [...results.values()] as [Result]
    if (state === 'ok' && !flags.local) {
      const split =
        results.size > 1 && (await compare(flags, { ...io, signal }, names, { group, name: app }))
      if (split) warn(sanitize(split))
      const words = [
        folder,
        '--group',
        group,
        ...(flags.data ?? []).flatMap((path) => ['--data', path]),
      ].map(typedWord)
      print(`Send the next version with: ${ownCommand()} deploy ${sanitize(words.join(' '))}`)
    }
    return 0
  })
}

/**
 * @returns the name of the application, and its folder.
 * @throws UsageError
 */
function checkUsage(
  flags: InstallFlags,
  hosts: readonly string[],
): { app: string; folder: string } {
  const { app: folder, local = false } = flags
  if (folder === undefined)
    throw new UsageError(
      'there is no lyre.jsonc: run lyre init, or name the folder of the application: --app FOLDER',
    )

  if (hosts.length > 0 === local) {
    throw new UsageError(
      local
        ? '--local installs on this machine: leave out the hosts'
        : 'name the machines, or add --local',
    )
  }
  const wrong = hosts.find((host) => !/^[^\s-]\S*$/.test(host))
  if (wrong !== undefined) throw new UsageError(`'${sanitize(wrong)}' is no destination for ssh`)

  if (flags.as !== undefined && hosts.length > 1)
    throw new UsageError('--as names one machine: install one at a time')
  if (flags.invitation !== undefined && !local)
    throw new UsageError('--invitation goes with --local')
  if (flags.prune) throw new UsageError('--prune needs a project file: leave out --app')
  if (flags.root && flags.withoutRoot) throw new UsageError('choose --root or --without-root')
  if (flags.settingsOnly && flags.data) {
    throw new UsageError(
      '--data goes with the code: leave out --settings-only, or use lyre deploy --data',
    )
  }

  const app = basename(resolve(folder))
  if (!PLAIN_NAME.test(app)) {
    throw new UsageError(
      `the folder of --app gives the services their name, so that has ${PLAIN_NAME_RULE}: rename '${sanitize(app)}'`,
    )
  }

  if (
    !flags.remove &&
    !flags.settingsOnly &&
    !statSync(folder, { throwIfNoEntry: false })?.isDirectory()
  ) {
    throw new UsageError(`${folder} is no folder: --app names the folder of the application`)
  }
  return { app, folder }
}
