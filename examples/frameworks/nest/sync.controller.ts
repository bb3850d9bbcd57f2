/** A controller that shares the client of the scheduled job. */
import { Body, Controller, HttpCode, Inject, Post, ServiceUnavailableException } from "@nestjs/common"
import { type Client, LockLost } from "holdfast/promise"
import { isTransient } from "../transient.js"
import { syncCustomer } from "../work.js"

@Controller()
export class SyncController {
  constructor(@Inject("LOCKS") private readonly locks: Client) {}

  @Post("sync")
  @HttpCode(200)
  async sync(@Body("customer") customer: string): Promise<string> {
    try {
      const options = { wait: "30 seconds" } as const
      return await this.locks.withLock(`customers/${customer}`, options, (held) => syncCustomer(customer, held))
    } catch (error) {
      throw isTransient(error) || error instanceof LockLost ? new ServiceUnavailableException() : error
    }
  }
}
