// The command line: finds the subcommand, loads only its file, and converts its result into an exit
// code: 0 for success, 1 for a failure, 2 for wrong use. `lyre sim` has more codes.

import { CommanderError } from 'commander'
import manifest from '../package.json' with { type: 'json' }
import { readVariable, withoutReturn } from '../src/node/options/flag-options.ts'
import type { ProcessIo } from './shared/process-io.ts'
import { ioWithProject, withProject } from './shared/project.ts'
import { type Call, Subcommand } from './shared/subcommand.ts'
import { guard } from './terminal/control-characters.ts'

const EXIT_USAGE = 2
/** Longer error messages are truncated, because they can quote text from a file or a peer. */
const ERROR_LENGTH_MAX = 10_000
/**
 * The minimum length of a `lyre web` token. Shorter values are not tokens, so they are not
 * redacted.
 */
const TOKEN_LENGTH_MIN = 16
/**
 * Shorter passwords are not redacted: they could match ordinary words of a message, and readers
 * could guess them from the gaps.
 */
const PASSWORD_LENGTH_MIN = 7
/**
 * The password in `mqtt://USER:PASSWORD@HOST`. Users may not escape its special characters, and may
 * omit the scheme.
 */
const URL_PASSWORD = /^(?:[^:]*:\/\/)?[^:]*(:.+@)/s

/** The module that implements a subcommand. */
interface SubcommandFile {
  /** Declares the flags and the action of the subcommand. */
  declare(subcommand: Subcommand): void
}

interface SubcommandEntry {
  readonly what: string
  readonly load: () => Promise<SubcommandFile>
  readonly isHidden?: true
}

/** All subcommands, grouped by their headings in `lyre --help`, and in that order. */
const SUBCOMMANDS_BY_HEADING: Readonly<Record<string, Readonly<Record<string, SubcommandEntry>>>> =
  {
    'Build and run a project:': {
      init: {
        what: 'begin a project, or write lyre.jsonc for your programs',
        load: () => import('./subcommands/init/init.ts'),
      },
      dev: {
        what: 'run all machines of a project on this computer',
        load: () => import('./subcommands/dev/dev.ts'),
      },
      sim: {
        what: 'test programs under simulated power cuts and network faults',
        load: () => import('./subcommands/sim/sim.ts'),
      },
      install: {
        what: 'put a project on real machines, with keys and updates',
        load: () => import('./subcommands/install/install.ts'),
      },
      deploy: {
        what: 'send a new version to the machines, one machine first',
        load: () => import('./subcommands/deploy/deploy.ts'),
      },
    },
    'Talk, and try it:': {
      chat: {
        what: 'talk with others in groups',
        load: () => import('./subcommands/chat/options.ts'),
      },
      send: {
        what: 'send one message, and wait until it was read',
        load: () => import('./subcommands/send.ts'),
      },
      demo: {
        what: 'try Lyre on this machine alone',
        load: () => import('./subcommands/demo/demo.ts'),
      },
      // Internal: `lyre demo` runs this subcommand in child processes.
      companion: {
        what: 'play a part in the demonstration',
        load: () => import('./subcommands/demo/companion.ts'),
        isHidden: true,
      },
    },
    'See the network:': {
      status: {
        what: 'show what is wrong on all nodes',
        load: () => import('./subcommands/status/status.ts'),
      },
      peers: { what: 'list the peers', load: () => import('./subcommands/peers.ts') },
      watch: { what: 'show events as they happen', load: () => import('./subcommands/watch.ts') },
      web: {
        what: 'show and operate the network in a dashboard',
        load: () => import('./subcommands/web.ts'),
      },
    },
    'Read sensors and control devices:': {
      values: {
        what: 'list the live values of the peers',
        load: () => import('./subcommands/values.ts'),
      },
      set: {
        what: 'set a live value that all peers see',
        load: () => import('./subcommands/set.ts'),
      },
      map: {
        what: 'read and change settings that nodes keep',
        load: () => import('./subcommands/map/map.ts'),
      },
      services: {
        what: 'list what the peers serve',
        load: () => import('./subcommands/services.ts'),
      },
      call: {
        what: 'call a method that a peer serves',
        load: () => import('./subcommands/call.ts'),
      },
    },
    'Deliver data and files:': {
      feed: {
        what: 'write and read messages that wait for absent readers',
        load: () => import('./subcommands/feed/feed.ts'),
      },
      share: {
        what: 'offer files to a group, and each change of them',
        load: () => import('./subcommands/files/share.ts'),
      },
      fetch: {
        what: 'get the files that are offered to a group',
        load: () => import('./subcommands/files/fetch.ts'),
      },
    },
    'Connect other programs:': {
      pipe: {
        what: 'run a node for another program, with lines of JSON',
        load: () => import('./subcommands/pipe/pipe.ts'),
      },
      leader: {
        what: 'run a command on one machine at a time',
        load: () => import('./subcommands/leader/options.ts'),
      },
      mqtt: {
        what: 'bridge to an MQTT broker, Home Assistant and other sites',
        load: () => import('./subcommands/mqtt.ts'),
      },
    },
    'Set up a machine:': {
      secure: {
        what: 'seal the network, so that only members can read and talk',
        load: () => import('./subcommands/secure.ts'),
      },
      // Internal: `lyre install` runs this subcommand on the target machine.
      installer: {
        what: 'do the work of lyre install on this machine',
        load: () => import('./subcommands/install/remote-installer.ts'),
        isHidden: true,
      },
      pair: {
        what: 'let another machine join a sealed network',
        load: () => import('./subcommands/pair.ts'),
      },
      devices: {
        what: 'give each machine its own key, and list devices and rules',
        load: () => import('./subcommands/devices/devices.ts'),
      },
      allow: {
        what: 'give a role of devices a right',
        load: () => import('./subcommands/devices/allow.ts'),
      },
      revoke: {
        what: 'lock a device out',
        load: () => import('./subcommands/devices/revoke.ts'),
      },
      completion: {
        what: 'print a script that completes lyre in a shell',
        load: () => import('./subcommands/completion.ts'),
      },
    },
    'Find faults:': {
      doctor: {
        what: 'find out why nodes do not see each other',
        load: () => import('./subcommands/doctor/doctor.ts'),
      },
      output: {
        what: 'show what installed programs print',
        load: () => import('./subcommands/programs/output.ts'),
      },
      restart: {
        what: 'restart an installed program',
        load: () => import('./subcommands/programs/restart.ts'),
      },
      log: {
        what: 'collect, save and search the logs of all nodes',
        load: () => import('./subcommands/log/log.ts'),
      },
      trace: {
        what: 'show the messages between a node of its own and its peers',
        load: () => import('./subcommands/trace/trace.ts'),
      },
      bench: {
        what: 'measure the speed of the network',
        load: () => import('./subcommands/bench.ts'),
      },
    },
  }

const SUBCOMMANDS = new Map(
  Object.entries(SUBCOMMANDS_BY_HEADING).flatMap(([heading, subcommands]) =>
    Object.entries(subcommands).map(([name, entry]) => [name, { ...entry, heading }] as const),
  ),
)

const EXAMPLES = `
Examples:
  lyre init cold-store
  lyre dev
  lyre sim --seeds 1..10
  lyre install
  lyre deploy
  lyre chat --name ada
  lyre status
  lyre values temperature

Each command has its own --help: lyre values --help.
NO_COLOR turns colours off.
Exit codes: 0 it worked, 1 it failed, 2 it was used wrongly. lyre sim has more.`

/**
 * Runs the command with these arguments.
 * @returns the exit code.
 */
export async function call(args: readonly string[], io: ProcessIo): Promise<number> {
  const { output, errors } = io
  guard(output, { isData: !('isTTY' in output && output.isTTY === true) })
  guard(errors, { isData: false })

  let failure: NodeJS.ErrnoException | undefined
  const fail = (error: Error) => {
    failure ??= error
  }
  output.on('error', fail)

  const run: Call = { io: { ...io, args }, exitCode: 0 }
  let usageError = ''
  try {
    const words = withoutHelpSubcommand(args)
    const program = await createProgram(words, run, (text) => {
      usageError += text
    })
    await program.parseAsync(words, { from: 'user' })
    return run.exitCode
  } catch (error) {
    if (!(error instanceof CommanderError)) return await report(error, args, io)
    if (usageError !== '') errors.write(await withoutSecrets(usageError, args, io))

    // Flush any help text that Commander wrote, to detect write errors. EPIPE is ignored: the
    // reader may simply have read enough.
    await new Promise((resolve) => output.write('', () => setImmediate(resolve)))
    if (failure !== undefined && failure.code !== 'EPIPE') {
      const unwritten = new Error(`standard output cannot be written: ${failure.message}`)
      return await report(unwritten, args, io)
    }
    return error.exitCode === 0 ? 0 : EXIT_USAGE
  } finally {
    output.off('error', fail)
  }
}

/**
 * Turns `lyre help send` into `lyre send --help`. For an unknown subcommand, Commander reports the
 * error only if no --help follows.
 */
function withoutHelpSubcommand(args: readonly string[]): readonly string[] {
  const [subcommand = '', ...others] = args
  if (subcommand === 'help') return withoutHelpSubcommand([...others, '--help'])
  return subcommand.startsWith('-') || SUBCOMMANDS.has(subcommand) ? args : args.slice(0, 1)
}

/** Creates the Commander program. Only the subcommand that is called gets its flags declared. */
export async function createProgram(
  [called = '']: readonly string[],
  run: Call,
  writeErr: (text: string) => void,
): Promise<Subcommand> {
  const { output } = run.io
  const program = new Subcommand('lyre', run)
    .description(
      'Programs on a local network find each other without a server. They talk, share live values and files, and call each other.',
    )
    .usage('<command> [options]')
    .version(manifest.version)
    .configureHelp({ showGlobalOptions: false })
    .configureOutput({
      writeOut: (text) => output.write(text),
      writeErr,
    })
    .enablePositionalOptions()
    .helpCommand(false)
    .exitOverride()
    .hook('preAction', (_, subcommand) => completeFlags(subcommand as Subcommand, run))
    .addHelpText('after', EXAMPLES)

  for (const [name, { what, heading, load, isHidden: hidden = false }] of SUBCOMMANDS) {
    const subcommand = program
      .command(name, { hidden })
      .description(what)
      .helpGroup(heading) as Subcommand
    // Completion scripts need the flags of all subcommands.
    if (name === called || called === 'completion') (await load()).declare(subcommand)
    // The other commands get this flag with --key.
    if (name === 'dev' || name === 'sim') withProject(subcommand)
  }

  // Load these now, because a subcommand that fails may no longer be able to open files.
  if (SUBCOMMANDS.has(called)) await loadFormatters()
  return program
}

/** Fills the flags that were not typed: first from variables, and then from the project file. */
async function completeFlags(subcommand: Subcommand, run: Call): Promise<void> {
  subcommand.complete()
  run.io = await ioWithProject(subcommand)
  subcommand.complete()
}

/** The helpers that format error messages. */
interface ErrorFormatters {
  nameFlag(message: string): string
  hideSecrets(text: string, known: readonly string[]): string
}

let formatters: Promise<ErrorFormatters> | undefined

/** Imported lazily, because they load the whole library, which --version and --help do not need. */
function loadFormatters(): Promise<ErrorFormatters> {
  formatters ??= Promise.all([import('./shared/flags.ts'), import('../src/index.ts')]).then(
    ([{ nameFlag }, { hideSecrets }]) => ({ nameFlag, hideSecrets }),
  )
  return formatters
}

/**
 * Writes an error message.
 * @returns the exit code.
 */
async function report(error: unknown, args: readonly string[], io: ProcessIo): Promise<number> {
  const { name = '', message = String(error), cause } = error instanceof Error ? error : {}
  const reason =
    cause instanceof Error && !message.includes(cause.message) ? ` (${cause.message})` : ''
  const { nameFlag } = await loadFormatters()
  const text = await withoutSecrets(`${nameFlag(message)}${reason}`, args, io)
  io.errors.write(`lyre: ${text}\n`)
  if (args.includes('--json')) {
    const code = String(Object(error).code ?? 'ERR_LYRE_FAILED')
    const line = { event: 'error', time: Date.now(), message: text, code }
    io.output.write(`${JSON.stringify(line)}\n`)
  }
  // Compare the error's name instead of using instanceof, because importing UsageError would load
  // all of Lyre.
  return name === 'UsageError' ? EXIT_USAGE : 1
}

/**
 * Redacts keys, tokens and passwords in an error message. A token that the user chose has no
 * pattern, so it is matched by value.
 */
async function withoutSecrets(
  text: string,
  args: readonly string[],
  { variables }: ProcessIo,
): Promise<string> {
  const { hideSecrets } = await loadFormatters()
  const token = readVariable(variables, 'LYRE_WEB_TOKEN') ?? ''
  const password = readVariable(variables, 'LYRE_MQTT_PASSWORD') ?? ''
  const typed = args.flatMap((arg, index) =>
    args[index - 1] === '--token' ? arg : (/^--token=(.*)/s.exec(arg)?.[1] ?? []),
  )
  const tokens = [token, ...typed.map(withoutReturn)].filter(
    ({ length }) => length >= TOKEN_LENGTH_MIN,
  )
  const passwords = [
    ...args.flatMap((arg) => URL_PASSWORD.exec(arg)?.[1] ?? []),
    ...(password.length < PASSWORD_LENGTH_MIN ? [] : [password]),
  ]
  const hidden = hideSecrets(text, [...tokens, ...passwords])
  return hidden.length > ERROR_LENGTH_MAX ? `${hidden.slice(0, ERROR_LENGTH_MAX)}…\n` : hidden
}
