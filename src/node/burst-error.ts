import { UsageError } from '../errors.ts'

/** A program has sent more in a short time than a queue can hold. */
export class BurstError extends UsageError {}
