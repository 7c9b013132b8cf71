/** A mosquitto with its default limits on loopback, and slow links to it that can be cut. */

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { findBroker } from '../bench/brokers.ts'

/** A broker that can be killed and started again. */
export class Mosquitto {
  /** Whether it has logged that it drops messages. */
  hasDropped = false
  readonly #folder = mkdtempSync(join(tmpdir(), 'lyre-soak-'))
  /** A Unix socket has about the buffer of a real link. TCP on loopback has megabytes. */
  readonly path = join(this.#folder, 'socket')
  #process: ChildProcess | undefined

  constructor(isPersistent: boolean) {
    const lines = [
      `user ${userInfo().username}`,
      'allow_anonymous true',
      `listener 0 ${this.path}`,
      `persistence ${isPersistent}`,
      `persistence_location ${this.#folder}/`,
      'autosave_interval 2',
    ]
    writeFileSync(join(this.#folder, 'conf'), `${lines.join('\n')}\n`)
  }

  async start(): Promise<void> {
    const file = findBroker('mosquitto', '-h')?.file
    if (file === undefined) throw new Error('this soak needs mosquitto')
    const child = spawn(file, ['-c', join(this.#folder, 'conf')])
    this.#process = child
    await new Promise<void>((resolve, reject) => {
      child.stderr.on('data', (lines: Buffer) => {
        this.hasDropped ||= lines.includes('being dropped')
        if (lines.includes(' running')) resolve()
      })
      child.on('exit', () => reject(new Error('mosquitto does not start')))
    })
  }

  async kill(signal: NodeJS.Signals): Promise<void> {
    const child = this.#process
    if (child?.kill(signal)) await once(child, 'exit')
  }

  async close(): Promise<void> {
    await this.kill('SIGKILL')
    rmSync(this.#folder, { recursive: true, force: true })
  }
}

/** The way of some clients to the broker. */
export class Link {
  url = ''
  readonly #server: Server
  readonly #pairs = new Set<readonly [near: Socket, far: Socket]>()
  #isSilent = false

  /** @param bytesPerSecond from the broker. */
  constructor(path: string, bytesPerSecond: number) {
    this.#server = createServer((near) => {
      const far = connect(path)
      const pair = [near, far] as const
      this.#pairs.add(pair)
      near.pipe(far)
      far.on('data', (data) => {
        near.write(data)
        far.pause()
        setTimeout(() => this.#isSilent || far.resume(), (1_000 * data.length) / bytesPerSecond)
      })
      for (const socket of pair) {
        socket.setNoDelay().on('error', () => {})
        socket.on('close', () => this.#pairs.delete(pair) && pair.map((end) => end.destroy()))
      }
      if (this.#isSilent) this.setSilent(true)
    })
  }

  async listen(): Promise<this> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    this.url = `mqtt://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
    return this
  }

  /** Nothing passes, and neither side learns of it. */
  setSilent(isSilent: boolean): void {
    this.#isSilent = isSilent
    for (const socket of [...this.#pairs].flat()) socket[isSilent ? 'pause' : 'resume']()
  }

  /** Resets the present connections. */
  cut(): void {
    for (const socket of [...this.#pairs].flat()) socket.destroy()
  }

  close(): void {
    this.#server.close()
    this.cut()
  }
}
