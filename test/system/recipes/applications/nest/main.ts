/** Starts the NestJS application, which has no HTTP server. */
import { NestFactory } from "@nestjs/core"
import { AppModule } from "./app.module.js"

const app = await NestFactory.createApplicationContext(AppModule)
app.enableShutdownHooks()
