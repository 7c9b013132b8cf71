/** A simulated machine on which tests open the store of a feed again and again. */

import { fromUtf8, utf8 } from '../../../../../protocol/base/bytes.ts'
import { Simulation } from '../../../../../sim/index.ts'
import { openStore } from '../../../../../src/libraries/feeds/store/store.ts'

export const entryOf = (text) => ({ value: utf8(text), isJson: false })
export const nameOf = (number) => number.toString(16).padStart(16, '0')

/** A batch of another writer, in its first epoch unless `more` says otherwise. */
export function batchOf(first, texts, more = {}) {
  const age = { ms: 0, isExact: true }
  const epoch = { epoch: nameOf(0xe1), epochFirst: 1, parent: undefined }
  return { ...epoch, first, entries: texts.map(entryOf), writtenAt: 1, age, ...more }
}

export class Machine {
  problems = []
  /** The numbers that all readers have finished. */
  read = []
  /** The calls of the disk that change it, as the names of the methods of files. */
  calls = []
  /**
   * Is called with the name and the arguments before each of these calls and each read, and may
   * throw.
   */
  intercept = (..._) => {}
  /** Is awaited when a file is deleted, before the store hears of that. */
  afterRemoval = (): unknown => undefined
  /** Replaces that of the disk. */
  spaceOf = undefined
  /** Whether the disk is in memory. */
  isVolatile = false

  constructor(seed = 1) {
    this.simulation = new Simulation({ seed })
    this.#createNode()
    this.disk = this.simulation.disk('pi')
  }

  #createNode() {
    this.lyre = this.simulation.createLyre({ name: 'pi', state: '/state' }, { machine: 'pi' })
  }

  wait(promise) {
    return this.simulation.runUntil(promise)
  }

  /** Opens the store as `this.store`. */
  async open({ name = 'farm', ...options } = {}) {
    const { lyre } = this
    const rm = (...args) => lyre.disk.rm(...args).then(() => this.afterRemoval())
    const disk = {
      ...lyre.disk,
      rm,
      spaceOf: this.spaceOf ?? lyre.disk.spaceOf,
      whyVolatile: async () => (this.isVolatile ? 'it is a tmpfs' : undefined),
      open: (...args) => this.#openFile(lyre.disk, args),
    }
    const node = {
      name: lyre.name,
      clock: lyre.clock,
      disk,
      randomBytes: (count) => lyre.randomBytes(count),
      stateFolder: (folder) => lyre.stateFolder(folder),
    }
    const defaults = { memory: false, syncMs: 0, onChange() {}, readOf: () => this.read }
    const onProblem = (problem) => this.problems.push(problem)
    this.store = await this.wait(openStore(node, name, { ...defaults, onProblem, ...options }))
    return this.store
  }

  async #openFile(disk, args) {
    const file = await disk.open(...args)
    for (const method of ['read', 'write', 'datasync', 'sync', 'truncate']) {
      const call = file[method].bind(file)
      file[method] = async (...rest) => {
        if (method !== 'read') this.calls.push(method)
        this.intercept(method, ...rest)
        return await call(...rest)
      }
    }
    return file
  }

  /** Ends the process by `power` or `kill`, and makes a new one. */
  crash(by = 'power') {
    this.simulation.crash(this.lyre, { by })
    this.#createNode()
  }

  async reopen(options) {
    await this.wait(this.store.close())
    return await this.open(options)
  }

  /**
   * Appends each text with a write of its own.
   * @returns the ids.
   */
  async append(...texts) {
    const ids = []
    for (const text of texts) ids.push(await this.wait(this.store.append(entryOf(text))))
    return ids
  }

  /** All entries of a log that can be read. */
  readAll(id = this.store.logs()[0]?.id, bytesMax = 2 ** 18) {
    const { store } = this
    const read = async () => {
      const entries = []
      for (let from = 1; ; ) {
        const ranges = store.logs().find((log) => log.id === id)?.ranges ?? []
        const range = ranges.find(({ last }) => last >= from)
        if (range === undefined) return entries
        const { batches } = await store.read(id, Math.max(from, range.first), bytesMax)
        for (const { epoch, first, entries: some } of batches) {
          from = first
          for (const { value } of some)
            entries.push({ epoch, number: from++, text: fromUtf8(value) })
        }
      }
    }
    return this.wait(read())
  }

  async texts(id) {
    return (await this.readAll(id)).map(({ text }) => text)
  }

  /** The paths of the files of feeds, except the journals that a store keeps for itself. */
  files() {
    return this.disk
      .paths()
      .filter((path) => /^\/state\/feeds\/.*\/(?!tips|settings|has-)[^/]*$/.test(path))
  }

  bytes() {
    return this.files().reduce((sum, path) => sum + this.disk.readFile(path).length, 0)
  }

  flip(path, offset) {
    const bytes = this.disk.readFile(path)
    bytes[offset] ^= 0x21
    this.disk.writeFile(path, bytes)
  }
}
