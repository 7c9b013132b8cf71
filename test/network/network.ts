/**
 * Networks for tests: each machine is a network namespace, and each segment is a bridge in another
 * one. Their names are in a /run that only this run sees (see `run` beside this file), and they are
 * removed after the test.
 */

import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { Test } from 'tap'
import type { LyreOptions } from '../../src/index.ts'
import { type Child, startProgram } from '../support/child.ts'
import { Talker } from './talker.ts'

/** The part of a test that this file needs. */
type Owner = Pick<Test, 'teardown'>

const NODE = fileURLToPath(new URL('./node.mjs', import.meta.url))
let networkCount = 0

/** Machines and segments, without a connection to the networks of this computer. */
export class Network {
  readonly #owner: Owner
  readonly #id = `${process.pid}-${++networkCount}`
  readonly #namespaces: string[] = []
  readonly #bridges: string
  #portCount = 0

  constructor(owner: Owner) {
    const { LYRE_NETWORK_IS_PRIVATE } = process.env
    if (LYRE_NETWORK_IS_PRIVATE !== 'yes') {
      throw new Error('these tests run by `.ci/run network`, apart from the networks here')
    }
    this.#owner = owner
    this.#bridges = this.#createNamespace('bridges')
    owner.teardown(() => {
      for (const namespace of this.#namespaces) ip('netns', 'del', namespace)
    })
  }

  /** A segment that machines can be plugged into. */
  segment(name: string): Segment {
    const segment = { namespace: this.#bridges, name }
    // Skips the second in which the bridge would look for loops.
    ip('-n', this.#bridges, 'link', 'add', name, 'type', 'bridge', 'forward_delay', '0')
    ip('-n', this.#bridges, 'link', 'set', name, 'up')
    return segment
  }

  /** A machine with only loopback. */
  machine(name: string): Machine {
    return new Machine(this.#owner, this.#createNamespace(name), () => `port${++this.#portCount}`)
  }

  #createNamespace(name: string): string {
    const namespace = `${this.#id}-${name}`
    ip('netns', 'add', namespace)
    this.#namespaces.push(namespace)
    ip('-n', namespace, 'link', 'set', 'lo', 'up')
    return namespace
  }
}

/** A bridge that connects all interfaces plugged into it. */
export interface Segment {
  readonly namespace: string
  readonly name: string
}

/** A machine: its interfaces, and programs that see only those. */
export class Machine {
  readonly #owner: Owner
  readonly #namespace: string
  readonly #nextPort: () => string

  constructor(owner: Owner, namespace: string, nextPort: () => string) {
    this.#owner = owner
    this.#namespace = namespace
    this.#nextPort = nextPort
  }

  /** Adds an interface on a segment, with an address such as `10.1.0.1/24` or `fd00:7::1/64`. */
  plug(segment: Segment, { name, address }: { name: string; address: string }): Link {
    const port = this.#nextPort()
    const peer = ['peer', 'name', port, 'netns', segment.namespace]
    ip('-n', this.#namespace, 'link', 'add', name, 'type', 'veth', ...peer)
    const link = new Link({ namespace: this.#namespace, name }, { ...segment, name: port })
    // Otherwise the system would add its own IPv6 addresses a second or two later.
    ip('-n', this.#namespace, 'link', 'set', name, 'addrgenmode', 'none')
    link.move(segment)
    link.unplug(false)
    link.rise()
    link.address(address)
    return link
  }

  /** Adds a bridge without other members, like that of Docker without a container. */
  bridge(name: string, address: string): void {
    ip('-n', this.#namespace, 'link', 'add', name, 'type', 'bridge')
    ip('-n', this.#namespace, 'link', 'set', name, 'up')
    ip('-n', this.#namespace, 'addr', 'add', address, 'brd', '+', 'dev', name)
  }

  /** From now on broadcasts of others are lost on that interface, as behind some access points. */
  dropBroadcasts(name: string): void {
    const broadcast = ['-m', 'pkttype', '--pkt-type', 'broadcast']
    const ofOthers = ['-m', 'addrtype', '!', '--src-type', 'LOCAL']
    const what = ['-i', name, ...broadcast, ...ofOthers]
    enter(this.#namespace, 'iptables', '-A', 'INPUT', ...what, '-j', 'DROP')
  }

  /**
   * A firewall accepts no TCP connection any more. `REJECT` refuses them, `DROP` does not answer.
   */
  refuseConnections(how: 'DROP' | 'REJECT'): void {
    const reset = how === 'REJECT' ? ['--reject-with', 'tcp-reset'] : []
    const what = ['-p', 'tcp', '--syn', '!', '-i', 'lo']
    enter(this.#namespace, 'iptables', '-A', 'INPUT', ...what, '-j', how, ...reset)
  }

  /** A firewall drops all inbound broadcasts. */
  refuseBroadcasts(): void {
    const what = ['-m', 'addrtype', '--dst-type', 'BROADCAST']
    enter(this.#namespace, 'iptables', '-A', 'INPUT', ...what, '-j', 'DROP')
  }

  /** Resets all connections of its programs. */
  breakConnections(): void {
    enter(this.#namespace, 'ss', '--kill', '--tcp', 'state', 'established')
  }

  /**
   * A firewall answers all TCP packets with resets.
   * @returns a function that ends this.
   */
  resetPackets(): () => void {
    const rule = [
      'INPUT',
      '-p',
      'tcp',
      '!',
      '--tcp-flags',
      'RST',
      'RST',
      '-j',
      'REJECT',
      '--reject-with',
      'tcp-reset',
    ]
    enter(this.#namespace, 'iptables', '-A', ...rule)
    return () => enter(this.#namespace, 'iptables', '-D', ...rule)
  }

  /**
   * A firewall drops all packets of the connections that exist now, without a sign. New connections
   * work.
   */
  dropConnections(): void {
    const list = [netOf(this.#namespace), 'ss', '-Htn', 'state', 'established']
    const ports = execFileSync('nsenter', list, { encoding: 'utf8' }).matchAll(/:(\d+) +\S+:(\d+)/g)
    for (const [, ours, theirs] of ports) {
      const what = ['-p', 'tcp', '--dport', `${ours}`, '--sport', `${theirs}`]
      enter(this.#namespace, 'iptables', '-A', 'INPUT', ...what, '-j', 'DROP')
    }
  }

  /** Starts a node that talks (node.mjs), and waits for it. */
  async node(options: LyreOptions): Promise<Talker> {
    const child = this.start(process.execPath, NODE, JSON.stringify(options))
    const ended = child.exited.then((how) => {
      throw new Error(`a node ended with ${how}: ${child.errors}`)
    })
    // Later the machine may end it on purpose.
    ended.catch(() => {})
    const { uuid, name, endpoint } = await Promise.race([child.next('start'), ended])
    return new Talker(child, { uuid, name, endpoint })
  }

  /** Runs a program to its end, and returns its output. */
  run(command: string, ...args: readonly string[]): string {
    return execFileSync('nsenter', [netOf(this.#namespace), command, ...args], { encoding: 'utf8' })
  }

  /** Runs a program whose children also have to end with the test. */
  startTree(command: string, ...args: readonly string[]): Child {
    return this.start('unshare', '--pid', '--fork', '--kill-child', command, ...args)
  }

  /** Runs a program until the end of the test. */
  start(command: string, ...args: readonly string[]): Child {
    return startProgram(this.#owner, 'nsenter', [netOf(this.#namespace), command, ...args])
  }
}

interface End {
  readonly namespace: string
  readonly name: string
}

/** The link between a machine and a segment: a cable or a radio. */
export class Link {
  readonly #interface: End
  readonly #port: End
  #segment = ''

  constructor(ofMachine: End, ofSegment: End) {
    this.#interface = ofMachine
    this.#port = ofSegment
  }

  /** Loses all packets, which neither end can see. */
  cut(): void {
    set(this.#port, 'nomaster')
  }

  /** Passes no packets to or from other isolated links, as an access point with AP isolation. */
  isolate(): void {
    set(this.#port, 'type', 'bridge_slave', 'isolated', 'on')
  }

  /** Ends the effect of cut(). */
  heal(): void {
    set(this.#port, 'master', this.#segment)
  }

  /** Plugs the machine into another segment. */
  move({ name }: Segment): void {
    this.#segment = name
    this.heal()
  }

  /** Pulls the cable, which the machine sees, or plugs it in again. */
  unplug(pulled = true): void {
    set(this.#port, pulled ? 'down' : 'up')
  }

  /** Switches the interface off, or on with its earlier address. */
  fall(): void {
    set(this.#interface, 'down')
  }

  rise(): void {
    set(this.#interface, 'up')
  }

  /** Replaces all addresses of that family by this one. */
  address(address: string): void {
    this.withdraw(address.includes(':') ? 'IPv6' : 'IPv4')
    this.add(address)
  }

  /** Adds this address. */
  add(address: string): void {
    const { namespace, name } = this.#interface
    // Skips the second or two in which the system looks for a duplicate of the address.
    const how = address.includes(':') ? ['nodad'] : ['brd', '+']
    ip('-n', namespace, 'addr', 'add', address, ...how, 'dev', name)
  }

  /** Removes this address. */
  remove(address: string): void {
    const { namespace, name } = this.#interface
    ip('-n', namespace, 'addr', 'del', address, 'dev', name)
  }

  /** Takes the adapter out of the machine. */
  eject(): void {
    const { namespace, name } = this.#interface
    ip('-n', namespace, 'link', 'del', name)
  }

  /** Removes all addresses of that family. */
  withdraw(family: 'IPv4' | 'IPv6'): void {
    const { namespace, name } = this.#interface
    ip('-n', namespace, family === 'IPv4' ? '-4' : '-6', 'addr', 'flush', 'dev', name)
  }
}

function set({ namespace, name }: End, ...what: readonly string[]): void {
  ip('-n', namespace, 'link', 'set', name, ...what)
}

function ip(...args: readonly string[]): void {
  execFileSync('ip', args, { stdio: ['ignore', 'ignore', 'pipe'] })
}

/** Runs a program to its end. `ip netns exec` would mount /sys, which some systems forbid. */
function enter(namespace: string, command: string, ...args: readonly string[]): void {
  execFileSync('nsenter', [netOf(namespace), command, ...args], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
}

function netOf(namespace: string): string {
  return `--net=/run/netns/${namespace}`
}
