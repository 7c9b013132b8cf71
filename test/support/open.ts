/** The option of a node in an open network. */

import { systemHost } from '../../src/host/system/index.ts'
import { Membership } from '../../src/node/security/membership.ts'

export const OPEN = { membership: new Membership(systemHost, undefined) }
