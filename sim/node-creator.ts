// Creates the nodes, collectors and bare hosts of a simulation, each in a process of its own.

import { type Uuid, uuidToBytes } from '../protocol/base/bytes.ts'
import { parseEndpoint } from '../protocol/base/endpoints.ts'
import { LOG_HEADER } from '../protocol/log/log.ts'
import { UsageError } from '../src/errors.ts'
import type { Host } from '../src/host/host.ts'
import { Collector, type CollectorOptions } from '../src/node/collector/collector.ts'
import type { LyreEvent } from '../src/node/events/events.ts'
import { Lyre } from '../src/node/lyre.ts'
import type { LyreOptions } from '../src/node/options/options.ts'
import { Mesh } from '../src/node/transport/mesh.ts'
import { isAssertion } from './assertions.ts'
import type { SimulationLoop } from './simulation-loop.ts'
import { withApplication } from './world/application-callbacks.ts'
import type { SimulatedNode } from './world/history.ts'
import { createHost } from './world/host.ts'
import { Process, type SimulatedMachine, type SimulatedNetwork } from './world/network.ts'
import type { Random } from './world/random.ts'
import { simulatedConnections } from './world/simulated-mesh-connection.ts'
import { SimulatedNodeRecord } from './world/simulated-node.ts'

/** A function that gets each event of any node. */
export type Program = (node: SimulatedNode, event: LyreEvent) => void

const creators = new WeakMap<SimulatedNetwork, NodeCreator>()

/** Creates and keeps track of everything that runs on the machines of a simulation. */
export class NodeCreator {
  readonly nodes = new Map<Lyre, SimulatedNodeRecord>()
  /** Collectors, and the process of each. */
  readonly collectors = new Map<Collector, Process>()
  programs: readonly Program[] = []
  /** Whether the simulation has stopped, so that nothing can be created. */
  isStopped = false
  readonly #network: SimulatedNetwork
  readonly #loop: SimulationLoop
  readonly #random: Random
  readonly #fidelity: 'wire' | 'message'
  #nodeCount = 0

  /** The NodeCreator of the simulation that a process belongs to. */
  static of({ network }: Process): NodeCreator {
    return creators.get(network) as NodeCreator
  }

  constructor(
    network: SimulatedNetwork,
    loop: SimulationLoop,
    { random, fidelity }: { readonly random: Random; readonly fidelity: 'wire' | 'message' },
  ) {
    this.#network = network
    this.#loop = loop
    this.#random = random
    this.#fidelity = fidelity
    creators.set(network, this)
  }

  /**
   * Creates a node.
   * @param uuid its uuid. Default: a random one.
   */
  createLyre(options: LyreOptions, machine: SimulatedMachine, uuid?: Uuid): Lyre {
    const process = this.#createProcess(machine)
    try {
      return this.#createNode(process, options, uuid).lyre as Lyre
    } catch (error) {
      process.vanish()
      throw error
    }
  }

  /**
   * Creates another node in an existing process. It is not listed in `nodes`, because faults reach
   * it through the first node.
   */
  createIn(process: Process, options: LyreOptions, uuid?: Uuid): SimulatedNodeRecord {
    const record = this.#createNode(process, options, uuid)
    this.nodes.delete(record.lyre as Lyre)
    return record
  }

  /** Creates a collector, which creates a node at each start. */
  createCollector(options: CollectorOptions, machine: SimulatedMachine): Collector {
    const process = this.#createProcess(machine)
    const host = this.#createHost(process, `collector ${this.collectors.size}`)
    let last: Lyre | undefined
    try {
      const collector = new Collector(options, host, (nodeOptions) => {
        // The new node replaces that of the last start.
        if (last !== undefined) this.nodes.delete(last)
        const logPort = parseEndpoint(nodeOptions.headers?.[LOG_HEADER] ?? '')?.port
        const index = this.#nodeCount++
        last = this.#start(new SimulatedNodeRecord({ index, logPort }, process, nodeOptions), host)
        return last
      })
      this.collectors.set(collector, process)
      return collector
    } catch (error) {
      process.vanish()
      throw error
    }
  }

  /** Creates a host without a node, for a program of the test. */
  createHost(machine: SimulatedMachine): Host {
    const process = this.#createProcess(machine)
    const node = new SimulatedNodeRecord({ index: this.#nodeCount++ }, process, {})
    process.awaited = 'all'
    this.#network.history.fault({ type: 'create', node })
    return this.#createHost(process, `host ${node.index}`)
  }

  #createNode(process: Process, options: LyreOptions, uuid: Uuid | undefined): SimulatedNodeRecord {
    const record = new SimulatedNodeRecord({ index: this.#nodeCount++ }, process, options)
    const host = this.#createHost(process, `node ${record.index}`)
    this.#start(record, uuid === undefined ? host : { ...host, random: randomWithUuid(host, uuid) })
    return record
  }

  /** @param purpose the label from which the host's own stream of random numbers is forked. */
  #createHost(process: Process, purpose: string): Host {
    const random = this.#random.fork(purpose)
    return withApplication(createHost(process, { random, surface: this.#loop.fail }), process)
  }

  /** Creates a process. If its machine was down, stalled connections are retried. */
  #createProcess(machine: SimulatedMachine): Process {
    if (this.isStopped) throw new UsageError('the simulation has stopped')
    const wasUp = machine.up
    machine.resume(this.#network.clock.nowUs)
    const process = new Process(machine, this.#network)
    if (!wasUp) this.#network.retry()
    return process
  }

  /** Creates the node of a process, and connects it to the history. */
  #start(record: SimulatedNodeRecord, host: Host): Lyre {
    const { process, options } = record
    const { history } = this.#network
    const lyre = new Lyre(options, host, {
      createMesh: (meshOptions, handlers) => {
        if (this.#fidelity === 'wire') return undefined
        const links = simulatedConnections(host, meshOptions, handlers.sessionWith)
        return new Mesh(host, meshOptions, handlers, links)
      },
      handleAction: (action) => {
        if (action.type === 'start') {
          record.isStarted = true
          record.port = portOf(lyre)
        }
        if (action.type === 'start' || action.type === 'stop') record.await(action.type)
        if (process.state !== 'crashed') history.action(record, action)
      },
      handleEvent: (event) => {
        if (event.type === 'stop') record.isStarted = false
        if (process.state !== 'crashed') history.event(record, event)
      },
      handleEmitted: (event) => {
        if (process.state === 'crashed') return
        for (const program of this.programs) program(record, event)
      },
      handleFailedRound: (error) => {
        // A scenario judges the errors of its programs itself.
        if (process.application === undefined && isAssertion(error)) this.#loop.fail(error)
      },
      handleWake: this.#loop.wake,
    })

    record.lyre = lyre
    this.nodes.set(lyre, record)
    history.fault({ type: 'create', node: record })
    return lyre
  }
}

function portOf(lyre: Lyre): number | undefined {
  return lyre.endpoint === undefined ? undefined : parseEndpoint(lyre.endpoint)?.port
}

/**
 * A random source that makes a restarted node keep `uuid`. A node draws its uuid first, so the
 * first call returns the old uuid.
 */
function randomWithUuid({ random }: Host, uuid: Uuid): Host['random'] {
  let hasDrawnUuid = false
  return (count) => {
    if (hasDrawnUuid) return random(count)
    hasDrawnUuid = true
    return uuidToBytes(uuid)
  }
}
