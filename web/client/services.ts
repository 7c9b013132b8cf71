// What bundlers for browsers get for 'lyre/services', so that pages can import the programs' files.

import * as tab from './index.ts'

export { defineService, inferService, methodOf } from './index.ts'

export let all = tab.all
export let CallError = tab.CallError
export let callContext = tab.callContext
export let collect = tab.collect
export let RepliesError = tab.RepliesError
export let serve = tab.serve
export let use = tab.use
export let findServers = needsNode
export let servers = needsNode
export let watchDescriptions = needsNode
export let watchServers = needsNode

type NodeServices = typeof tab &
  Record<'findServers' | 'servers' | 'watchDescriptions' | 'watchServers', typeof needsNode>

/**
 * People also bundle programs for Node.js with the settings for browsers, as in Vite's library
 * mode. Unlike a page, such a bundle has the entry 'lyre', which calls this.
 */
export function switchToNode(node: NodeServices): void {
  ;({ all, CallError, callContext, collect, RepliesError, serve, use } = node)
  ;({ findServers, servers, watchDescriptions, watchServers } = node)
}

function needsNode(): never {
  throw new tab.UsageError(
    'servers(), findServers(), watchServers() and watchDescriptions() need Node.js: call all() in a tab',
  )
}
