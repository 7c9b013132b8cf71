/** It takes three packets, so that clients get it in pieces. */
export const ANSWER = '42'.repeat(2_000)
