// Streams the files of offers to browsers.

import type { IncomingMessage, ServerResponse } from 'node:http'
import { Refusal } from './refusal.ts'

/** The downloads of one server. */
export class Downloads {
  /** Answers a GET or HEAD for a ticket. @throws Refusal, only before it has written anything. */
  async answer(
    _ticket: string,
    _request: IncomingMessage,
    _response: ServerResponse,
  ): Promise<void> {
    throw new Refusal(404, 'this download is too old: begin it again on the page')
  }
}
