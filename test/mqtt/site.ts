/** A network on loopback, with nodes in this process and `lyre mqtt` as its bridge. */

import type { Test } from 'tap'
import type { Lyre } from '../../src/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { type Command, callCommand, startCommand } from '../support/command.ts'
import { eventually } from '../support/heard.ts'
import { createNode, freePort, type Node } from '../support/nodes.ts'

type Variables = Readonly<Record<string, string>>

export const LAMP = defineService<{ set(on: boolean): string; reset(): void }>('lamp')

export class Site {
  readonly #t: Test
  readonly #name: string
  readonly #port: number

  constructor(t: Test, name: string, port: number) {
    this.#t = t
    this.#name = name
    this.#port = port
  }

  /** A started node with these values. */
  async node(name: string, values: Readonly<Record<string, unknown>> = {}): Promise<Node> {
    const node = createNode(this.#t, { name, beaconPort: this.#port })
    for (const [key, value] of Object.entries(values)) node.lyre.set(key, value)
    await node.lyre.start()
    return node
  }

  /**
   * Calls `lyre mqtt` in this process.
   * @param flags words between spaces.
   */
  bridge(url: string, flags = '', variables: Variables = {}): Command {
    return callCommand(this.#t, this.#args(url, flags), { variables })
  }

  /** Starts the built `lyre mqtt` as a process, which a test can kill. */
  bridgeProcess(url: string, flags = '', variables: Variables = {}): Command {
    return startCommand(this.#t, this.#args(url, flags), [], variables)
  }

  #args(url: string, flags: string): string[] {
    const network = `--interface 127.0.0.1 --port ${this.#port} --beacon-interval 100ms`
    return ['mqtt', url, '--site', this.#name, ...`${network} ${flags}`.trim().split(' ')]
  }
}

export async function createSite(t: Test, name = 'house'): Promise<Site> {
  return new Site(t, name, await freePort())
}

/**
 * Serves a lamp.
 * @returns the calls that it gets.
 */
export function serveLamp(lyre: Lyre): unknown[] {
  const calls: unknown[] = []
  serve(lyre, LAMP, {
    set(on) {
      if (typeof on !== 'boolean') throw new TypeError('on is no boolean')
      calls.push(on)
      lyre.set('on', on)
      return `${lyre.name} is ${on ? 'on' : 'off'}`
    },
    reset: () => void calls.push('reset'),
  })
  return calls
}

/** Waits until a command has written this to standard error. */
export async function warned(command: Command, what: RegExp): Promise<void> {
  await eventually(`${what}`, () => what.test(command.errors)).catch(() => {
    throw new Error(`waited in vain for ${what}; what came: ${command.errors}`)
  })
}

/** Waits until a node has this value of a peer. */
export function sees({ lyre }: Node, name: string, key: string, value: unknown): Promise<void> {
  const fits = (said: { peer: { name: string }; value: unknown }) =>
    said.peer.name === name && said.value === value
  return eventually(`${lyre.name} sees ${key} of ${name}`, () => lyre.values(key).some(fits))
}
