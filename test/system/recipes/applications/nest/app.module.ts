/** A scheduled job in NestJS. */
import { type BeforeApplicationShutdown, Inject, Injectable, Logger, Module } from "@nestjs/common"
import { Cron, ScheduleModule } from "@nestjs/schedule"
import { type Client, createClient, LockHeld } from "holdfast/promise"
import { sendInvoices } from "../work.js"

@Injectable()
class InvoiceJob {
  constructor(@Inject("LOCKS") private readonly locks: Client) {}

  @Cron("0 * * * *")
  async run(): Promise<void> {
    try {
      const options = { ttl: "1 minute", wait: 0, atLeast: "10 minutes" } as const
      await this.locks.withLock("invoices", options, ({ signal }) => sendInvoices(signal))
    } catch (error) {
      if (!(error instanceof LockHeld)) throw error
      Logger.log("another replica runs the job")
    }
  }
}

@Module({
  imports: [ScheduleModule.forRoot()],
  providers: [
    { provide: "LOCKS", useFactory: () => createClient({ nodes: process.env["HOLDFAST_NODES"]!.split(",") }) },
    InvoiceJob
  ]
})
export class AppModule implements BeforeApplicationShutdown {
  constructor(@Inject("LOCKS") private readonly locks: Client) {}

  beforeApplicationShutdown(): Promise<void> {
    return this.locks.close()
  }
}
