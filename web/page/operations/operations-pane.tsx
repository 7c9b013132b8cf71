// The view in which a person operates the network: services, files, leaders and feeds.

import type { VNode } from 'preact'
import type { PaneProps } from '../parts.tsx'

export function OperationsPane(_: PaneProps): VNode {
  return <section class="operations" aria-label="Operate" />
}
