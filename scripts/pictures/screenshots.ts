/** Takes screenshots of a node's pages with the system's Chromium. */
import { join } from "node:path"
import { chromium, type Page } from "playwright-core"

const screen = { width: 1280, height: 860 }
const phone = { width: 390, height: 780 }

const withPage = async (url: string, use: (page: Page) => Promise<void>): Promise<void> => {
  const browser = await chromium.launch({
    executablePath: "/usr/bin/chromium-headless-shell",
    args: ["--no-sandbox", "--disable-gpu", "--hide-scrollbars"]
  })
  try {
    const page = await browser.newPage({ viewport: screen })
    page.setDefaultTimeout(120_000)
    await page.goto(url)
    await use(page)
  } finally {
    await browser.close()
  }
}

/** The dashboard of a healthy cluster. */
export const captureHealthy = (url: string, directory: string): Promise<void> =>
  withPage(url, async (page) => {
    await page.locator(".band.good").waitFor()
    await page.waitForTimeout(6000)
    await include(page, "light", join(directory, "dashboard-light.png"))
    await include(page, "dark", join(directory, "dashboard-dark.png"))
  })

/** The dashboard while a node is down, on a desktop and on a phone. */
export const captureIncident = (url: string, directory: string): Promise<void> =>
  withPage(url, async (page) => {
    await page.locator(".band.bad").waitFor()
    await page.waitForTimeout(6000)
    await include(page, "light", join(directory, "dashboard-night.png"))
    await page.setViewportSize(phone)
    await include(page, "dark", join(directory, "dashboard-phone.png"))
  })

export const captureLearn = (url: string, directory: string): Promise<void> =>
  withPage(`${url}/learn#cut-off`, async (page) => {
    await page.getByRole("button", { name: "Show me" }).click()
    await page.getByText("two leaders at once").waitFor()
    await page.locator("footer").getByRole("button", { name: "Pause" }).click()
    await page.screenshot({ path: join(directory, "learn.png") })
  })

const include = async (page: Page, colorScheme: "light" | "dark", path: string): Promise<void> => {
  await page.emulateMedia({ colorScheme })
  await page.waitForTimeout(1000)
  await page.screenshot({ path })
}
