/** Starts the NestJS application, with an HTTP server if the argument is a port. */
import { NestFactory } from "@nestjs/core"
import { AppModule } from "./app.module.js"

const app = await NestFactory.create(AppModule)
app.enableShutdownHooks()
await (process.argv[2] === undefined ? app.init() : app.listen(process.argv[2], "127.0.0.1"))
