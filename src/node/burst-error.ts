import { UsageError } from '../errors.ts'

/** A program has sent more in one turn of the event loop than a queue can hold. */
export class BurstError extends UsageError {}
