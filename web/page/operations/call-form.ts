// What a user has chosen and typed for the next call.

import type { Invocation, ServiceNode, ServiceRow } from '../../shared/operations.ts'
import { hasSecret, MASK } from '../../shared/secrets.ts'
import { jsonWordOf, questionAbout } from '../fields/number-texts.ts'
import { inOrder } from '../text-formatting.ts'
import type { DescribedArguments } from './described-arguments.ts'

export type CallRequest = Omit<Invocation, 'id' | 'isConfirmed'>
export type ChosenNode = Pick<ServiceNode, 'uuid' | 'name'>

/**
 * The chosen node stays selected after it leaves. Otherwise a call could reach a different device
 * than the user saw.
 */
export class CallForm {
  service: string | undefined
  /** The node to call. Null: the least busy node. Undefined: not chosen yet. */
  node: ChosenNode | null | undefined
  method: string | undefined
  args: readonly string[] = ['']
  /** Takes the place of `args` if the method is described. */
  described: DescribedArguments | undefined
  /**
   * Whether another node shared the chosen node's name when it was last present. If so, a namesake
   * is not taken as its restart.
   */
  #hadTwin = false

  /** @param node default: the first one. */
  chooseService(service: string, node?: ChosenNode): void {
    if (service !== this.service) this.chooseMethod(undefined)
    this.service = service
    this.node = node
  }

  chooseMethod(method: string | undefined): void {
    this.method = method
    this.args = ['']
    this.described = undefined
  }

  /** The questions about numbers in the fields for JSON. No call is made while there is one. */
  get questions(): string[] {
    return this.described ? [] : this.args.flatMap((word) => questionAbout(word) ?? [])
  }

  /** The request to send. Trailing empty fields are omitted. */
  get request(): CallRequest {
    const { service = '', method = '', node } = this
    const words = this.described?.filled.map(({ word }) => word ?? '') ?? this.args.map(jsonWordOf)
    const args = words.slice(0, words.findLastIndex((word) => word !== '') + 1)
    return { service, method, node: node?.uuid, args }
  }

  /** The arguments of the request for the list of calls, without their secrets. */
  get shownArgs(): string[] {
    const { fields = [] } = this.described ?? {}
    return this.request.args.map((word, index) => (hasSecret(fields[index]) ? MASK : word))
  }

  /**
   * Fills in what is not chosen yet, and follows a node that has restarted.
   * @returns `nodes`: the service's nodes, sorted by name. `targets`: the nodes that the call may
   *   go to.
   */
  settle(services: readonly ServiceRow[]): Record<'nodes' | 'targets', readonly ServiceNode[]> {
    this.service ??= services.map(({ name }) => name).sort(inOrder)[0]
    const nodes = [...(services.find(({ name }) => name === this.service)?.nodes ?? [])].sort(
      (one, other) => inOrder(one.name, other.name) || inOrder(one.uuid, other.uuid),
    )
    if (this.node === undefined) this.node = nodes[0]
    const { node } = this
    let targets = node === null ? nodes : nodes.filter(({ uuid }) => uuid === node?.uuid)
    const namesakes = nodes.filter(({ name }) => name === node?.name)
    if (targets.length > 0) this.#hadTwin = namesakes.length > 1
    else if (namesakes.length === 1 && !this.#hadTwin) {
      targets = namesakes
      this.node = namesakes[0]
    }
    this.method ??= targets[0]?.methods[0]
    return { nodes, targets }
  }
}
