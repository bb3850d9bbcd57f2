/** A scheduled job in NestJS. */
import { Inject, Injectable, Logger, Module, type OnApplicationShutdown, type OnModuleDestroy } from "@nestjs/common"
import { Cron, ScheduleModule, SchedulerRegistry } from "@nestjs/schedule"
import { type Client, createClient, LockHeld } from "holdfast/promise"
import { sendInvoices } from "../work.js"
import { SyncController } from "./sync.controller.js"

@Injectable()
class InvoiceJob implements OnModuleDestroy {
  private readonly abort = new AbortController()

  constructor(
    @Inject("LOCKS") private readonly locks: Client,
    @Inject(SchedulerRegistry) private readonly scheduler: SchedulerRegistry
  ) {}

  @Cron("0 * * * *", { name: "invoices", waitForCompletion: true })
  async run(): Promise<void> {
    try {
      const options = { ttl: "1 minute", wait: 0, atLeast: "10 minutes", signal: this.abort.signal } as const
      await this.locks.withLock("invoices", options, sendInvoices)
    } catch (error) {
      if (!(error instanceof LockHeld)) throw error
      Logger.log("another replica runs the job")
    }
  }

  async onModuleDestroy(): Promise<void> {
    setTimeout(() => this.abort.abort(), 20_000).unref()
    await this.scheduler.getCronJob("invoices").stop() // Waits for a running job.
  }
}

@Module({
  imports: [ScheduleModule.forRoot()],
  controllers: [SyncController],
  providers: [
    { provide: "LOCKS", useFactory: () => createClient({ nodes: process.env["HOLDFAST_NODES"]!.split(",") }) },
    InvoiceJob
  ]
})
export class AppModule implements OnApplicationShutdown {
  constructor(@Inject("LOCKS") private readonly locks: Client) {}

  onApplicationShutdown(): Promise<void> {
    return this.locks.close()
  }
}
