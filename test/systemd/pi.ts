/**
 * A machine with Debian 13 that stands in for a Raspberry Pi. `pi-2` has the disk `nvm.img`, the
 * others `debian.img`.
 */

import { existsSync, readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Ended, runProgram } from '../package/project.ts'
import { eventually } from '../support/heard.ts'
import { addLayer, Emulator, type Size, STEP_MS } from './emulator.ts'
import { type Lan, portOf } from './lan.ts'
import type { Typed } from './laptop.ts'

const SAMPLE_MS = 50
const SMALL: Size = { coreCount: 1, memoryMb: 512 }

export class Pi {
  readonly name: string
  readonly #lan: Lan
  readonly #number: number
  readonly #size: Size
  readonly #console: string
  #emulator!: Emulator
  #disk = ''
  #layerCount = 0

  constructor(lan: Lan, number: number, size = SMALL) {
    this.name = `pi-${number}`
    this.#lan = lan
    this.#number = number
    this.#size = size
    this.#console = join(lan.folder, `${this.name}.console`)
  }

  /**
   * Starts it as it is after its first boot. That boot is kept with the images, so it happens only
   * once.
   */
  async startFresh(): Promise<void> {
    const { images } = this.#lan
    const disk = join(images, `${this.name}.qcow2`)
    const memory = join(images, `${this.name}.memory`)
    if (!existsSync(memory)) {
      await this.#start(addLayer(join(images, this.#number === 2 ? 'nvm.img' : 'debian.img'), disk))
      await this.run('systemctl is-system-running --wait; sync')
      await this.#emulator.saveMemory(`${memory}.partial`)
      renameSync(`${memory}.partial`, memory)
    }
    await this.#start(addLayer(disk, this.#nextLayer()), { memory })
  }

  /** Boots after a power cut, or from a disk of {@link freeze}. */
  async boot(frozen?: string): Promise<void> {
    await this.#start(frozen === undefined ? this.#disk : addLayer(frozen, this.#nextLayer()))
  }

  async cutPower(): Promise<void> {
    await this.#emulator.cutPower()
  }

  /** @returns the disk as a power cut would leave it now. The machine runs on. */
  async freeze(): Promise<string> {
    const frozen = this.#disk
    this.#disk = this.#nextLayer()
    await this.#emulator.switchLayer(this.#disk)
    return frozen
  }

  /** Freezes its disk now, whenever it has made writes durable, and at the end of a command. */
  async freezeDuring(typed: Typed): Promise<string[]> {
    const disks: string[] = []
    let frozenCount = -1
    while (!typed.hasEnded) {
      const count = await this.#emulator.flushCount()
      if (count !== frozenCount) disks.push(await this.freeze())
      frozenCount = count
      await sleep(SAMPLE_MS)
    }
    return [...disks, await this.freeze()]
  }

  /** Runs a command of the shell on it. */
  run(command: string, user = 'root'): Promise<Ended> {
    const { folder, bin } = this.#lan
    const options = ['-n', '-o', 'ConnectTimeout=60', '-l', user]
    return runProgram(folder, join(bin, 'ssh'), [...options, `${this.name}.local`, command])
  }

  async #start(disk: string, saved: { memory?: string } = {}): Promise<void> {
    const { owner, images } = this.#lan
    const place = { ...portOf(this.#number), hostName: this.name, console: this.#console }
    this.#disk = disk
    this.#emulator = new Emulator(owner, { images, disk, ...this.#size, ...place, ...saved })
    await this.#emulator.run()
    // While the machine has no address, each attempt takes three seconds.
    const answers = async () => (await this.run('true')).code === 0
    await eventually(`${this.name} answers ssh`, answers, STEP_MS).catch((error) => {
      throw new Error(`${error.message}\n${readFileSync(this.#console, 'utf8').slice(-2000)}`)
    })
  }

  #nextLayer(): string {
    return join(this.#lan.folder, `${this.name}-${++this.#layerCount}.qcow2`)
  }
}
