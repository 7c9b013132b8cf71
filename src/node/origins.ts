// Remembers how each node was created, so that lyre/web can create more nodes in the same network. It is no property of a node,
// because the settings contain the network key.

import type { Host } from '../host.ts'
import type { Settings } from './settings.ts'

/** The host and the settings of each node. */
export const origins = new WeakMap<object, { readonly host: Host; readonly settings: Settings }>()
