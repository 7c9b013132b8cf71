// The shared worker that reads events for all tabs, because a browser opens only six connections
// per server. `self.name` is the token.

import { EventReader } from './event-reader.ts'

const reader = new EventReader(new URL('../', location.href), self.name)

addEventListener('connect', (event) => {
  const port = (event as MessageEvent).ports[0] as MessagePort
  // A tab sends its id, and another message when it leaves.
  port.onmessage = ({ data: tab }: MessageEvent<string>): void => {
    port.onmessage = reader.listen(tab, (json) => port.postMessage(json))
  }
})
