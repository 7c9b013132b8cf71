/**
 * One process of QEMU under software emulation, from the start of a machine to the loss of its
 * power.
 */

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import type { Test } from 'tap'
import { type Child, type Line, startProgram } from '../support/child.ts'
import { eventually } from '../support/heard.ts'

/**
 * The longest wait for one step. A boot takes about a minute on an idle core, and many times as
 * long on a busy one.
 */
export const STEP_MS = 900_000

export interface Size {
  readonly coreCount: number
  readonly memoryMb: number
}

export interface Hardware extends Size {
  /** The folder that `build-images` has filled. */
  readonly images: string
  readonly hostName: string
  /** A layer, see {@link addLayer}. */
  readonly disk: string
  readonly tap: string
  readonly mac: string
  /** The file that gets the output of the console. */
  readonly console: string
  /** A file from {@link Emulator.saveMemory}, from which the machine goes on instead of booting. */
  readonly memory?: string
}

/**
 * Creates a disk that starts as `base`, and keeps all changes to itself.
 * @returns its path.
 */
export function addLayer(base: string, path: string): string {
  const format = base.endsWith('.img') ? 'raw' : 'qcow2'
  execFileSync('qemu-img', ['create', '-q', '-f', 'qcow2', '-F', format, '-b', base, path])
  return path
}

export class Emulator {
  readonly #child: Child
  #commandCount = 0

  constructor(owner: Pick<Test, 'teardown'>, hardware: Hardware) {
    this.#child = startProgram(owner, 'qemu-system-x86_64', argumentsOf(hardware))
    this.#child.send({ execute: 'qmp_capabilities' })
  }

  /** Waits until the memory is loaded, if there is one, and starts the processor. */
  async run(): Promise<void> {
    const isLoaded = async () => (await this.#ask('query-status')).status !== 'inmigrate'
    await eventually('the memory is loaded', isLoaded, STEP_MS)
    await this.#ask('cont')
  }

  /** The machine loses all that it has not written to its disk. */
  async cutPower(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#child.exited
  }

  /** Stops the machine for good, and writes its memory to a file. */
  async saveMemory(path: string): Promise<void> {
    await this.#ask('stop')
    await this.#ask('migrate-set-parameters', { 'max-bandwidth': 2 ** 32 })
    await this.#ask('migrate', { uri: `exec:cat >'${path}'` })
    const isSaved = async () => (await this.#ask('query-migrate')).status === 'completed'
    await eventually('the memory is saved', isSaved, STEP_MS)
    this.#child.send({ execute: 'quit' })
    await this.#child.exited
  }

  /** Sends later writes to a new layer. The layer until now stays as a power cut would leave it. */
  async switchLayer(path: string): Promise<void> {
    await this.#ask('blockdev-snapshot-sync', { device: 'card', 'snapshot-file': path })
  }

  /** How often the machine has made its writes durable. */
  async flushCount(): Promise<number> {
    const [card] = await this.#ask('query-blockstats')
    return card.stats.flush_operations
  }

  async #ask(execute: string, details: object = {}): Promise<Line> {
    const id = ++this.#commandCount
    this.#child.send({ execute, arguments: details, id })
    const answer = await Promise.race([
      this.#child.heard.next(`the answer to ${execute}`, (line) => line.id === id, STEP_MS),
      this.#child.exited.then(() => ({ error: { desc: this.#child.errors } })),
    ])
    if (answer.error) throw new Error(`QEMU failed at ${execute}: ${answer.error.desc}`)
    return answer.return
  }
}

/** Like a Pi, it has a slow SD card, and a clock without a battery. */
function argumentsOf(hardware: Hardware): string[] {
  const { images, hostName, disk, tap, mac, console, memory, coreCount, memoryMb } = hardware
  const card = 'throttling.bps-write=10000000,throttling.iops-write=200'
  return [
    ['-nodefaults', '-no-user-config', '-S', '-display', 'none', '-qmp', 'stdio'],
    ['-accel', 'tcg,tb-size=512', '-cpu', 'Nehalem', '-rtc', 'base=2001-01-01'],
    ['-smp', `${coreCount}`, '-m', `${memoryMb}`],
    ['-kernel', `${images}/kernel`, '-initrd', `${images}/initrd`],
    ['-append', kernelOptionsOf(hostName)],
    // Only the machine loses its power, so this computer need not sync its own disk.
    ['-drive', `id=card,file=${disk},if=virtio,cache=unsafe,${card}`],
    ['-netdev', `tap,id=lan,ifname=${tap},script=no,downscript=no`],
    ['-device', `virtio-net-pci,netdev=lan,romfile=,mac=${mac}`, '-device', 'virtio-rng-pci'],
    ['-chardev', `file,id=console,path=${console},append=on`, '-serial', 'chardev:console'],
    memory === undefined ? [] : ['-incoming', `exec:cat '${memory}'`],
  ].flat()
}

function kernelOptionsOf(hostName: string): string {
  const [, megahertz] = /cpu MHz\s*: (\d+)/.exec(readFileSync('/proc/cpuinfo', 'utf8')) ?? []
  // On a busy computer, the kernel would fail to measure its timers.
  const timers = megahertz ? `tsc=reliable tsc_early_khz=${megahertz}000` : ''
  const system = 'root=/dev/vda rw fsck.repair=yes console=ttyS0 quiet net.ifnames=0'
  return `${system} mitigations=off nokaslr no_timer_check ${timers} systemd.hostname=${hostName}`
}
