// The error of a request that the server does not fulfil.

/** Its message is the body of the response. */
export class HttpError extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}
