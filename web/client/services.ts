// What bundlers for browsers get for 'lyre/services', so that pages can import the programs' files.

import { UsageError } from './index.ts'

export {
  all,
  CallError,
  callContext,
  defineService,
  inferService,
  methodOf,
  serve,
  service,
  use,
} from './index.ts'

function needsNode(): never {
  throw new UsageError(
    'servers(), findServers() and watchServers() need Node.js, but this bundle is for browsers: ' +
      "call all() in a tab, or give the bundler the condition 'node'",
  )
}

export { needsNode as findServers, needsNode as servers, needsNode as watchServers }
