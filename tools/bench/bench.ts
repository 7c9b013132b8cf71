/**
 * `npm run bench -- [BENCHMARK] [ARGUMENTS]` starts one benchmark, with the flags of Node.js and
 * the namespaces that it needs.
 */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import { join } from 'node:path'
import { programPath, ROOT } from './paths.ts'

/** A program in this folder. */
interface Benchmark {
  readonly about: string
  /** Its arguments, if it takes any. */
  readonly takes?: string
  /** The name of its file, if it is not that of the benchmark. */
  readonly program?: string
  /** The command that runs it, if plain Node.js is not enough. */
  readonly command?: readonly string[]
}

const DEFAULT = 'compare'
/** A program that takes options also explains them. */
const OPTIONS = '[options]'

const BENCHMARKS = new Map<string, Benchmark>(
  Object.entries({
    compare: { about: 'Lyre beside other libraries; the default', takes: OPTIONS },
    calls: { about: 'calls of services beside bare whispers' },
    doors: { about: 'the processor time of each interface, beside a baseline', takes: OPTIONS },
    feeds: { about: 'feeds beside nats-server and mosquitto', takes: OPTIONS },
    files: {
      about:
        'speed, memory, whispers, swarm, crowd, download, small, change; needs Linux, nc, rsync and 10 GiB',
      takes: '[CASE...]',
      command: [join(ROOT, 'test/network/run'), process.execPath],
    },
    jobs: { about: 'a queue of jobs beside a work queue of nats-server', takes: OPTIONS },
    link: {
      about: 'pictures and commands on a narrow link, beside zenoh and libzmq; needs Linux',
      takes: OPTIONS,
      command: [join(ROOT, 'test/network/run'), process.execPath],
    },
    loss: { about: 'how lost packets delay whispers in the simulator' },
    machine: {
      about: 'an installed machine at rest, and what a deploy writes; needs Linux and root',
      takes: OPTIONS,
      command: ['unshare', '--net', '--pid', '--kill-child', '--mount-proc', process.execPath],
    },
    maps: { about: 'a full map, with and without signatures' },
    mqtt: { about: 'the bridge, with mosquitto', takes: OPTIONS, program: 'bridge' },
    web: { about: 'the frames of the dashboard with 200 nodes', takes: '[PATH OF CHROMIUM]' },
    sim: {
      about: 'the simulator; `sim --help` lists its options',
      takes: OPTIONS,
      command: [
        process.execPath,
        '--max-old-space-size=8192',
        '--initial-old-space-size=2500',
        '--max-semi-space-size=64',
      ],
    },
    archive: { about: 'a logger and its exports with a year of readings' },
    sockets: { about: 'lyre/zeromq beside zeromq.js, pyzmq and libzmq in C', takes: OPTIONS },
    values: { about: 'live values of 100 nodes' },
    wear: {
      about: 'what a feed writes to an SD card; needs Linux, root and six minutes',
      command: [join(ROOT, 'test/network/run'), process.execPath],
    },
    wifi: {
      about: 'figures, start, table, recovery: how many nodes fit on a simulated WiFi',
      takes: '[PART...]',
      command: [process.execPath, '--max-old-space-size=4096'],
    },
  }),
)

const HELP = `npm run bench -- [BENCHMARK]

${[...BENCHMARKS]
  .map(([name, { takes = '', about }]) => `  ${`${name} ${takes}`.padEnd(33)} ${about}`)
  .join('\n')}
`

/**
 * Runs a command until it ends, and passes on the signals that end us.
 * @returns its exit code.
 */
async function run([file = '', ...args]: readonly string[]): Promise<number> {
  const child = spawn(file, args, { stdio: 'inherit' })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => child.kill(signal))
  }
  const [code, signal] = await once(child, 'exit')
  return code ?? 128 + constants.signals[signal as NodeJS.Signals]
}

function refuse(reason: string): number {
  console.error(`${reason}\n\n${HELP}`)
  return 2
}

async function main(words: readonly string[]): Promise<number> {
  const isNamed = words[0]?.startsWith('-') === false
  const [name = '', ...args] = isNamed ? words : [DEFAULT, ...words]
  const benchmark = BENCHMARKS.get(name)
  if (benchmark === undefined) return refuse(`there is no benchmark ${name}`)
  const { takes, program = name, command = [process.execPath] } = benchmark
  if (args.includes('--help')) {
    if (!isNamed || takes !== OPTIONS) console.log(HELP)
    if (takes !== OPTIONS) return 0
  }
  if (takes === undefined && args.length > 0) return refuse(`${name} takes no arguments`)
  const flag = takes === OPTIONS ? undefined : args.find((arg) => arg.startsWith('-'))
  if (flag !== undefined) return refuse(`${name} has no option ${flag}`)
  return run([...command, programPath(program), ...args])
}

process.exitCode = await main(process.argv.slice(2))
