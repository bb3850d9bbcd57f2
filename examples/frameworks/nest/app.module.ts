/** A scheduled job in NestJS. */
import { Inject, Injectable, Module, type OnApplicationShutdown, type OnModuleDestroy } from "@nestjs/common"
import { Cron, ScheduleModule, SchedulerRegistry } from "@nestjs/schedule"
import { type Client, createClient } from "holdfast/promise"
import { runInvoices } from "../invoices.js"
import { SyncController } from "./sync.controller.js"

@Injectable()
class InvoiceJob implements OnModuleDestroy {
  private readonly abort = new AbortController()

  constructor(
    @Inject("LOCKS") private readonly locks: Client,
    @Inject(SchedulerRegistry) private readonly scheduler: SchedulerRegistry
  ) {}

  @Cron("0 * * * *", { name: "invoices", waitForCompletion: true })
  run(): Promise<void> {
    return runInvoices(this.locks, this.abort.signal)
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
